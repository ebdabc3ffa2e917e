import { subtle } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import type { SignatureScheme } from '@lockstep/contract/external-key';
import type { Fields } from '@lockstep/contract/fields';
import type { Secret } from '@lockstep/contract/secret';
import type { Pkcs11Libraries } from '@lockstep/pkcs11/libraries';
import type { EncodedKey } from '@lockstep/x509/untrusted-key';

/** The values of request fields, as text. Empty fields are omitted. */
export type Settings = { readonly [field: string]: string | undefined };

/** A node's means of reaching one HSM or KMS for a namespace. */
export interface Connection {
  readonly settings: Settings;
  readonly credential: Secret;
  readonly call: Pick<Call, 'fetch' | 'environment' | 'signal' | 'keep'>;
  readonly pkcs11: { readonly libraries: Pkcs11Libraries; readonly paths: ReadonlyMap<string, string> };
}

export interface SignRequest extends SignatureScheme {
  readonly keyType: 'rsa' | 'ec' | 'ed25519';
  readonly message: Uint8Array;
}

/**
 * A type of HSM or KMS; OpenBao's API calls it a plugin. The asynchronous functions make one attempt, and throw
 * `unavailable` or `failed-precondition` as `ExternalKey.sign` does.
 */
export interface SignerPlugin {
  readonly configFields: Fields;
  /** The field of `configFields` that is secret. */
  readonly credentialField: string;
  readonly keyFields: Fields;
  /** Validates settings without contacting the service. */
  readonly validateConfig: (connection: Omit<Connection, 'pkcs11'>) => void;
  readonly validateKey: (key: Settings) => void;
  /** Proves the credential, if the service can do that without a key. */
  readonly logIn?: (connection: Connection) => Promise<void>;
  /** Returns the public key. Refuses a key that cannot sign, or that can leave the service. */
  readonly readPublicKey: (connection: Connection, key: Settings) => Promise<EncodedKey>;
  /** Returns a signature in the format of X.509, which the caller must verify. */
  readonly sign: (connection: Connection, key: Settings, request: SignRequest) => Promise<Uint8Array>;
}

/** Hashes in the thread pool, because a CRL can have megabytes. Returns the message itself for Ed25519. */
export async function digestMessage({ hash, message }: SignRequest): Promise<Uint8Array> {
  if (hash === null) return message;
  return new Uint8Array(await subtle.digest(hash.replace('sha', 'SHA-'), Buffer.from(message)));
}
