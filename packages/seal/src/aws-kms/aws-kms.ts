import type { KMSClientConfig, KMSServiceException } from '@aws-sdk/client-kms';
import { SealError, type SealFault } from '@lockstep/contract/seal';
import { Secret } from '@lockstep/contract/secret';
import type { KeyService } from '../envelope-seal.ts';
import { faultOfStatus, kmsError } from '../kms-error.ts';
import { optionalPackage } from '../optional-package.ts';

export const awsKmsKind = 'awskms';

/**
 * Settings of Vault's `seal "awskms"` block. Without explicit credentials, the default AWS chain applies: environment,
 * profile, instance or pod role.
 */
export interface AwsKmsSettings {
  readonly name: string;
  readonly region: string;
  /** KMS key ID, ARN or alias. */
  readonly kmsKeyId: string;
  readonly endpoint: string | undefined;
  readonly accessKey: string | undefined;
  readonly secretKey: Secret | undefined;
  readonly sessionToken: Secret | undefined;
}

/**
 * KMS encryption context. Labels calls in AWS audit logs and prevents decryption of another application's ciphertext.
 */
const encryptionContext = { purpose: 'lockstep root key' };

export async function awsKms(settings: AwsKmsSettings): Promise<KeyService> {
  const {
    KMSClient,
    EncryptCommand,
    DecryptCommand,
    KMSServiceException: ServiceException,
  } = await optionalPackage('@aws-sdk/client-kms', () => import('@aws-sdk/client-kms'));
  const { name, kmsKeyId } = settings;
  const client = new KMSClient(clientConfig(settings));
  const failed = (error: unknown): SealError => {
    const fault = error instanceof ServiceException ? faultOf(error) : faultOfOther(error);
    return kmsError(fault, { name, error });
  };
  return {
    name,
    kind: awsKmsKind,
    encrypt: async (key, abortSignal) => {
      const command = new EncryptCommand({
        KeyId: kmsKeyId,
        Plaintext: key.reveal(),
        EncryptionContext: encryptionContext,
      });
      const { CiphertextBlob: ciphertext, KeyId: keyId } = await client
        .send(command, { abortSignal })
        .catch((error) => {
          throw failed(error);
        });
      // The SDK does not validate the types of response fields.
      if (!(ciphertext instanceof Uint8Array) || typeof keyId !== 'string')
        throw new SealError('nonsense', `seal "${name}" returned a response without a ciphertext`);
      return { keyId, ciphertext };
    },
    decrypt: async ({ keyId, ciphertext }, abortSignal) => {
      const command = new DecryptCommand({
        KeyId: keyId,
        CiphertextBlob: ciphertext,
        EncryptionContext: encryptionContext,
      });
      const { Plaintext: plain } = await client.send(command, { abortSignal }).catch((error) => {
        throw failed(error);
      });
      if (!(plain instanceof Uint8Array))
        throw new SealError('nonsense', `seal "${name}" returned a response without a plaintext`);
      const key = new Secret(Buffer.from(plain));
      plain.fill(0);
      return key;
    },
  };
}

function clientConfig(settings: AwsKmsSettings): KMSClientConfig {
  const { region, endpoint, accessKey, secretKey, sessionToken } = settings;
  const session = sessionToken === undefined ? {} : { sessionToken: sessionToken.revealText() };
  return {
    region,
    // The caller handles retries and backoff.
    maxAttempts: 1,
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(accessKey === undefined || secretKey === undefined
      ? {}
      : { credentials: { accessKeyId: accessKey, secretAccessKey: secretKey.revealText(), ...session } }),
  };
}

const throttlings: ReadonlySet<string> = new Set([
  'ThrottlingException',
  'LimitExceededException',
  'RequestLimitExceeded',
]);
const internals: ReadonlySet<string> = new Set([
  'KMSInternalException',
  'KeyUnavailableException',
  'DependencyTimeoutException',
]);

function faultOf({ name, $metadata }: KMSServiceException): SealFault {
  if (throttlings.has(name)) return 'throttled';
  if (internals.has(name)) return 'down';
  if (name === 'InvalidCiphertextException' || name === 'IncorrectKeyException') return 'forbidden';
  return faultOfStatus($metadata.httpStatusCode ?? 500);
}

/** Classifies errors raised by the SDK itself: connection failures, missing credentials and unparsable responses. */
function faultOfOther(error: unknown): SealFault {
  if (error instanceof SyntaxError || error instanceof TypeError) return 'nonsense';
  if (error instanceof Error && error.name === 'CredentialsProviderError') return 'forbidden';
  if (error instanceof Error && error.name === 'TimeoutError') return 'slow';
  return 'down';
}
