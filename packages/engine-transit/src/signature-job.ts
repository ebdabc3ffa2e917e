import type { KeyObject } from 'node:crypto';

/** Parameters for creating or verifying a signature. Can be sent to a worker thread. */
export interface SignatureJob {
  /** Private key for signing, or public key for verification. */
  readonly key: KeyObject;
  readonly input: Uint8Array;
  /** Node.js hash name. Undefined if the algorithm hashes internally, or for PKCS #1 without a DigestInfo. */
  readonly hash: string | undefined;
  /** Whether `input` is already a digest. */
  readonly isPrehashed: boolean;
  readonly rsaPadding: 'pss' | 'pkcs1v15';
  /** PSS salt length. With `max`, signing uses the longest salt that fits, and verification accepts any length. */
  readonly saltBytes: number | 'max' | 'hash';
  /** ECDSA signature encoding: a DER sequence, or r and s concatenated. */
  readonly encoding: 'der' | 'ieee-p1363';
}

/** Signature parameters used for X.509 certificate requests. */
export const x509SignatureScheme: Omit<SignatureJob, 'key' | 'input' | 'hash'> = {
  isPrehashed: false,
  rsaPadding: 'pkcs1v15',
  saltBytes: 0,
  encoding: 'der',
};
