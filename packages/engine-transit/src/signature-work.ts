import type { KeyObject } from 'node:crypto';

/** A signature to be made or checked. Can be handed to another thread. */
export interface SignatureWork {
  /** Private to sign, public to check. */
  readonly key: KeyObject;
  readonly input: Uint8Array;
  /** Node's name; undefined where the type has its own, or (PKCS #1) there is none. */
  readonly hash: string | undefined;
  /** The input is a hash already. */
  readonly isPrehashed: boolean;
  readonly rsaPadding: 'pss' | 'pkcs1v15';
  /** Of PSS: `max` is what fits when it signs, and any when it checks. */
  readonly saltBytes: number | 'max' | 'hash';
  /** Of ECDSA: both numbers in DER, or one behind the other. */
  readonly encoding: 'der' | 'ieee-p1363';
}

/** Signs a message as X.509 does. */
export const plainScheme: Omit<SignatureWork, 'key' | 'input' | 'hash'> = {
  isPrehashed: false,
  rsaPadding: 'pkcs1v15',
  saltBytes: 0,
  encoding: 'der',
};
