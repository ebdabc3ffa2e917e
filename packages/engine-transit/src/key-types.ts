// What each type of key is and can do.
import type { AeadName } from './ciphers.ts';

interface Traits {
  readonly canEncrypt: boolean;
  readonly canSign: boolean;
  /** A key for each context can be derived from it. */
  readonly canDerive: boolean;
  /** In a backup. */
  readonly number: number;
  /** In a reply about its versions. */
  readonly label: string;
}

export type KeyType =
  | (Traits & { readonly family: 'aead'; readonly name: AeadName; readonly bytes: number })
  | (Traits & { readonly family: 'ed25519'; readonly name: 'ed25519' })
  | (Traits & {
      readonly family: 'ec';
      readonly name: string;
      readonly bits: number;
      /** What a signature, or its check, takes about. */
      readonly microseconds: number;
    })
  | (Traits & {
      readonly family: 'rsa';
      readonly name: string;
      readonly bits: number;
      /** What the private key's part takes about. */
      readonly microseconds: number;
    })
  | MlDsaType
  | (Traits & { readonly family: 'hmac'; readonly name: 'hmac' });

/** The post-quantum signatures of FIPS 204. */
export interface MlDsaType extends Traits {
  readonly family: 'mldsa';
  readonly name: string;
  readonly nodeName: string;
  readonly oid: string;
  /** The approximate time of one signature. */
  readonly microseconds: number;
}

const encrypts = { canEncrypt: true, canSign: false, canDerive: true } as const;
const signs = { canEncrypt: false, canSign: true, canDerive: false } as const;

function aead(name: AeadName, bytes: number, number: number): KeyType {
  return { family: 'aead', name, bytes, ...encrypts, number, label: name };
}

function ec(bits: 256 | 384 | 521, number: number, microseconds: number): KeyType {
  return { family: 'ec', name: `ecdsa-p${bits}`, bits, ...signs, number, microseconds, label: `P-${bits}` };
}

function rsa(bits: number, number: number, microseconds: number): KeyType {
  const name = `rsa-${bits}`;
  return { family: 'rsa', name, bits, ...signs, canEncrypt: true, number, microseconds, label: name };
}

function mlDsa(level: number, number: number, arc: number, microseconds: number): KeyType {
  const name = `mldsa-${level}`;
  const oid = `2.16.840.1.101.3.4.3.${arc}`;
  return { family: 'mldsa', name, nodeName: `ml-dsa-${level}`, oid, ...signs, number, microseconds, label: name };
}

const all: readonly KeyType[] = [
  aead('aes256-gcm96', 32, 0),
  aead('aes128-gcm96', 16, 8),
  aead('chacha20-poly1305', 32, 5),
  aead('xchacha20-poly1305', 32, 11),
  { family: 'ed25519', name: 'ed25519', ...signs, canDerive: true, number: 2, label: 'ed25519' },
  // As OpenSSL does it on a server's core.
  ec(256, 1, 50),
  ec(384, 6, 1_000),
  ec(521, 7, 2_500),
  rsa(2048, 3, 700),
  rsa(3072, 9, 2_200),
  rsa(4096, 4, 4_500),
  mlDsa(44, 12, 17, 1_000),
  mlDsa(65, 13, 18, 1_500),
  mlDsa(87, 14, 19, 2_100),
  { family: 'hmac', name: 'hmac', canEncrypt: false, canSign: false, canDerive: false, number: 10, label: 'hmac' },
];

const byName: ReadonlyMap<string, KeyType> = new Map(all.map((type) => [type.name, type]));

/** Undefined where there is no such type. */
export function findKeyType(name: string): KeyType | undefined {
  return byName.get(name);
}

export function keyTypeOfNumber(number: number): KeyType | undefined {
  return all.find((type) => type.number === number);
}
