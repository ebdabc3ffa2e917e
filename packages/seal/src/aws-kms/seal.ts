import { createEnvelopeSeal } from '../envelope-seal.ts';
import { defineSeal, type AutoSealDefinition, toOptionalSecret } from '../seal-kind.ts';
import { createAwsKmsService, type AwsKmsSettings } from './aws-kms.ts';

export const awskms: AutoSealDefinition = defineSeal<AwsKmsSettings>({
  type: 'awskms',
  keys: {
    region: 'AWS region of the key.',
    kms_key_id: 'ID, ARN or alias of the KMS key.',
    endpoint: 'URL that overrides the KMS endpoint.',
    access_key: 'AWS access key ID.',
    secret_key: 'AWS secret access key.',
    session_token: 'Session token of temporary AWS credentials.',
  },
  read: (entry) => {
    const [accessKey, secretKey] = [entry.setting('access_key'), entry.setting('secret_key')];
    if ((accessKey === undefined) !== (secretKey === undefined))
      entry.refuse('access_key', 'and secret_key must be set together');
    return {
      name: entry.name,
      region: entry.setting('region', 'AWS_REGION', 'AWS_DEFAULT_REGION') ?? 'us-east-1',
      kmsKeyId: entry.required('kms_key_id', 'VAULT_AWSKMS_SEAL_KEY_ID'),
      endpoint: entry.url('endpoint', 'AWS_KMS_ENDPOINT'),
      accessKey,
      secretKey: toOptionalSecret(secretKey),
      sessionToken: toOptionalSecret(entry.setting('session_token')),
    };
  },
  open: async (settings, { random }) => createEnvelopeSeal(await createAwsKmsService(settings), random),
});
