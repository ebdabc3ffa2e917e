import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { listField, textField, type FieldValues } from '@lockstep/contract/fields';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type AwsFact, type AwsIdentityConfig, awsIdentityConfigCodec } from './facts.generated.ts';
import { identityConfigKey } from './keys.ts';

type IdentityConfigRequest = FieldValues<typeof identityConfigFields>;

const defaultMetadata = ['account_id', 'auth_type'];

const defaultConfig: AwsIdentityConfig = {
  iamAlias: 'role_id',
  iamMetadata: defaultMetadata,
  ec2Alias: 'role_id',
  ec2Metadata: defaultMetadata,
};

const identityConfigFields = {
  iam_alias: textField({
    description: 'Source of the alias name; defaults to role_id',
    refusesEmpty: true,
    oneOf: ['role_id', 'unique_id', 'full_arn', 'canonical_arn'],
    creationDefault: { value: defaultConfig.iamAlias },
  }),
  iam_metadata: listField({
    description:
      'Metadata of tokens and aliases: account_id, auth_type, canonical_arn, client_arn, client_user_id. "default" selects the first two',
    creationDefault: { value: defaultConfig.iamMetadata },
  }),
  ec2_alias: textField({
    display: 'hidden',
    description: 'Has no effect, because EC2 logins are refused',
    refusesEmpty: true,
    oneOf: ['role_id', 'instance_id', 'image_id'],
    creationDefault: { value: defaultConfig.ec2Alias },
  }),
  ec2_metadata: listField({
    display: 'hidden',
    description: 'Has no effect, because EC2 logins are refused',
    creationDefault: { value: defaultConfig.ec2Metadata },
  }),
};

const ec2Metadata = [...defaultMetadata, 'ami_id', 'instance_id', 'region'];
/** As in Vault, a login without inference has no value for the `inferred_*` keys. */
const iamMetadata = [
  ...defaultMetadata,
  'canonical_arn',
  'client_arn',
  'client_user_id',
  'inferred_aws_region',
  'inferred_entity_id',
  'inferred_entity_type',
  'inferred_hostname',
];
const decodeConfig = memoizeParser((bytes) => awsIdentityConfigCodec.decode(bytes));

const route = createRouteFactory<AwsFact>();

export const identityConfigRoutes: readonly Route<AwsFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'config/identity',
    summary: 'Configure the name and metadata of aliases',
    fields: identityConfigFields,
    handle: writeIdentityConfig,
  }),
  route.harmless({
    operation: 'read',
    path: 'config/identity',
    summary: 'Read the identity configuration',
    fields: {},
    handle: readIdentityConfig,
  }),
];

export function getIdentityConfig(state: ReadableState): AwsIdentityConfig {
  const stored = state.get(identityConfigKey);
  return stored === undefined ? defaultConfig : decodeConfig(stored);
}

function writeIdentityConfig(call: Call, fields: IdentityConfigRequest): Decision<AwsFact> {
  const before = getIdentityConfig(call.state);
  const config: AwsIdentityConfig = {
    iamAlias: fields.iam_alias ?? before.iamAlias,
    iamMetadata: parseMetadataKeys('iam_metadata', fields.iam_metadata ?? before.iamMetadata, iamMetadata),
    ec2Alias: fields.ec2_alias ?? before.ec2Alias,
    ec2Metadata: parseMetadataKeys('ec2_metadata', fields.ec2_metadata ?? before.ec2Metadata, ec2Metadata),
  };
  return { facts: [{ type: 'identityConfigWritten', ...config }], reply: {} };
}

function parseMetadataKeys(field: string, keys: readonly string[], available: readonly string[]): readonly string[] {
  if (keys.length === 1 && keys[0] === 'default') return defaultMetadata;
  if (keys.some((key) => !available.includes(key)))
    throw fieldError(field, `must be "default" or a list of: ${available.join(', ')}`);
  return [...new Set(keys)].sort();
}

function readIdentityConfig(call: Call): Decision<AwsFact> {
  const config = getIdentityConfig(call.state);
  const data = {
    iam_alias: config.iamAlias,
    iam_metadata: config.iamMetadata,
    ec2_alias: config.ec2Alias,
    ec2_metadata: config.ec2Metadata,
  };
  return { reply: { data } };
}
