import { createKmsClient, type KmsClient, validateEndpoint } from '@lockstep/aws-api/sdk';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { requireNodeEnvironment } from '@lockstep/contract/node-environment';
import { secretField } from '@lockstep/contract/secret-fields';
import { type Connection, digestMessage, type SignerPlugin, type SignRequest } from './signer-plugin.ts';

/** AWS KMS accepts only the digest of a longer message. */
const awsRawMessageBytesMax = 4096;

const tenantRemedy = 'set access_key and secret_key';

export const awskms: SignerPlugin = {
  configFields: {
    region: textField({ description: 'For awskms, the AWS region of the keys', max: 32 }),
    endpoint: textField({ description: 'For awskms, a URL that overrides the KMS endpoint', max: 256 }),
    access_key: textField({ description: "For awskms, the access key ID; by default, the node's identity", max: 128 }),
    secret_key: secretField(textField({ description: 'For awskms, the secret access key', max: 256 })),
  },
  credentialField: 'secret_key',
  keyFields: { kms_key_id: textField({ description: 'For awskms, the ID, ARN or alias of the key', max: 512 }) },
  validateConfig: ({ settings: { region = '', endpoint, access_key: accessKey }, credential, call }) => {
    if (!/^[a-z]+(?:-[a-z]+)+-\d+$/.test(region)) throw fieldError('region', 'must be a region such as eu-central-1');
    if ((accessKey === undefined) !== (credential.reveal().length === 0))
      throw fieldError('access_key', 'and secret_key must be set together');
    if (accessKey === undefined) requireNodeEnvironment(call, tenantRemedy);
    if (endpoint === undefined) return;
    validateEndpoint('endpoint', endpoint);
    if (accessKey === undefined)
      throw fieldError('endpoint', "requires access_key and secret_key, because the node's credentials go only to AWS");
  },
  validateKey: (key) => {
    if (key['kms_key_id'] === undefined) throw fieldError('kms_key_id', 'is required');
  },
  readPublicKey: async (connection, { kms_key_id: KeyId }) => {
    const { PublicKey, KeyUsage, SigningAlgorithms } = await callKms(connection, (client) =>
      client.getPublicKey({ KeyId }),
    );
    // KMS signs at most 4 KB with Ed25519, which is too little for a CRL.
    const isSupported = SigningAlgorithms?.some((name) => /^(?:RSASSA|ECDSA)_/.test(name)) === true;
    if (KeyUsage === 'SIGN_VERIFY' && isSupported && PublicKey instanceof Uint8Array) return PublicKey;
    throw new LockstepError(
      'failed-precondition',
      `KMS key "${KeyId}" has the wrong type; it must be an RSA or ECDSA key with the usage SIGN_VERIFY`,
    );
  },
  sign: async (connection, { kms_key_id: KeyId }, request) => {
    const isRaw = request.message.length <= awsRawMessageBytesMax;
    const input = {
      KeyId,
      SigningAlgorithm: getAlgorithm(request),
      MessageType: isRaw ? 'RAW' : 'DIGEST',
      Message: isRaw ? request.message : await digestMessage(request),
    } as const;
    const { Signature } = await callKms(connection, (client) => client.sign(input));
    return Signature instanceof Uint8Array ? Signature : new Uint8Array();
  },
};

function getAlgorithm({
  keyType,
  hash,
  isPss,
}: SignRequest): `${'ECDSA' | 'RSASSA_PSS' | 'RSASSA_PKCS1_V1_5'}_SHA_${256 | 384 | 512}` {
  const bits = hash === 'sha512' ? 512 : hash === 'sha384' ? 384 : 256;
  if (keyType !== 'rsa') return `ECDSA_SHA_${bits}`;
  return isPss ? `RSASSA_PSS_SHA_${bits}` : `RSASSA_PKCS1_V1_5_SHA_${bits}`;
}

async function callKms<T>(
  { settings, credential, call }: Connection,
  send: (client: KmsClient) => Promise<T>,
): Promise<T> {
  const { region = '', endpoint = '', access_key: accessKeyId = '' } = settings;
  const credentials = { accessKeyId, secretAccessKey: credential.revealText() };
  const client = await createKmsClient(call, {
    credentials,
    configPath: 'the config',
    region,
    endpoint,
    attemptsMax: 1,
  });
  return await send(client).catch((error: unknown) => {
    throw translateSdkError(error);
  });
}

/** Reports only the error's name, because its message can quote the signed request. */
function translateSdkError(error: unknown): LockstepError {
  if (error instanceof LockstepError) return error;
  const name = error instanceof Error && /^\w{1,64}$/.test(error.name) ? error.name : 'Error';
  if (name === 'CredentialsProviderError')
    return new LockstepError('failed-precondition', `the node has no AWS credentials; ${tenantRemedy}`);
  const isRefusal =
    error instanceof Error && '$fault' in error && error.$fault === 'client' && !/Throttl|Limit/.test(name);
  return new LockstepError(isRefusal ? 'failed-precondition' : 'unavailable', `AWS KMS returned ${name}`);
}
