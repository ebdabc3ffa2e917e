import {
  aliasMetadataRule,
  ignoreVaultFields,
  notImplemented,
  rejectVaultFields,
  type UndeclaredVaultFieldRule,
} from '@lockstep/contract/vault-fields';

const noEc2 = 'the EC2 method and inference are not implemented; use auth_type=iam with bound_iam_principal_arn';

export const vaultFields: readonly UndeclaredVaultFieldRule[] = [
  aliasMetadataRule,
  ignoreVaultFields('login', 'nonce'),
  rejectVaultFields('login', 'identity pkcs7 signature', noEc2),
  rejectVaultFields(
    'role/*',
    'allow_instance_migration bound_account_id bound_ami_id bound_ec2_instance_id bound_iam_instance_profile_arn ' +
      'bound_iam_role_arn bound_region bound_subnet_id bound_vpc_id disallow_reauthentication inferred_aws_region ' +
      'inferred_entity_type role_tag',
    noEc2,
  ),
  rejectVaultFields(
    'config/client',
    'disable_automated_rotation identity_token_audience role_arn rotation_period rotation_policy rotation_schedule rotation_window',
    notImplemented,
  ),
  rejectVaultFields('config/client', 'identity_token_ttl', notImplemented, 3600),
];
