// Transit key types and their capabilities.
import { getMlDsaParameterSet } from '@lockstep/x509/ml-dsa';
import type { AeadName } from './ciphers.ts';

interface Traits {
  readonly canEncrypt: boolean;
  readonly canSign: boolean;
  /** Whether the type supports per-context key derivation. */
  readonly canDerive: boolean;
  /** Numeric type identifier in the backup format. */
  readonly number: number;
  /** Name reported for each version when the key is read. */
  readonly label: string;
}

export type KeyType =
  | (Traits & { readonly family: 'aead'; readonly name: AeadName; readonly bytes: number })
  | (Traits & { readonly family: 'ed25519'; readonly name: 'ed25519' })
  | (Traits & {
      readonly family: 'ec';
      readonly name: string;
      /** Curve name in Node.js. */
      readonly curve: string;
      readonly bits: number;
      /** Approximate time to create or verify one signature. */
      readonly microseconds: number;
    })
  | (Traits & {
      readonly family: 'rsa';
      readonly name: string;
      readonly bits: number;
      /** Approximate time of one private key operation. */
      readonly microseconds: number;
    })
  | MlDsaType
  | RawKeyType
  | (Traits & { readonly family: 'hmac'; readonly name: 'hmac' });

/** An ML-DSA post-quantum signature key type (FIPS 204). */
export interface MlDsaType extends Traits {
  readonly family: 'mldsa';
  readonly name: string;
  readonly nodeName: string;
  readonly oid: string;
  /** The approximate time of one signature. */
  readonly microseconds: number;
  readonly signatureBytes: number;
}

/** A key type whose public and private keys are plain byte strings: Ed448, X25519, X448 and SLH-DSA. */
interface RawKeyType extends Traits {
  readonly family: 'raw';
  /** Key type name, identical in the API and in Node.js. */
  readonly name: string;
  readonly oid: string;
  /** The approximate time of one signature. */
  readonly microseconds: number;
  /** Signature size. 0 for key agreement types. */
  readonly signatureBytes: number;
}

/**
 * Backups identify key types by number. Types that only Lockstep supports start here, well above those of Vault and
 * OpenBao.
 */
const firstLockstepTypeNumber = 1_000;

const encrypts = { canEncrypt: true, canSign: false, canDerive: true } as const;
const signs = { canEncrypt: false, canSign: true, canDerive: false } as const;

function aead(name: AeadName, bytes: number, number: number): KeyType {
  return { family: 'aead', name, bytes, ...encrypts, number, label: name };
}

function ec(bits: 256 | 384 | 521, number: number, microseconds: number): KeyType {
  const curve = bits === 256 ? 'prime256v1' : `secp${bits}r1`;
  return { family: 'ec', name: `ecdsa-p${bits}`, curve, bits, ...signs, number, microseconds, label: `P-${bits}` };
}

function otherEc(curve: string, bits: number, number: number, microseconds: number): KeyType {
  const name = `ecdsa-${curve.toLowerCase()}`;
  return { family: 'ec', name, curve, bits, ...signs, number, microseconds, label: curve };
}

function rsa(bits: number, number: number, microseconds: number): KeyType {
  const name = `rsa-${bits}`;
  return { family: 'rsa', name, bits, ...signs, canEncrypt: true, number, microseconds, label: name };
}

type SignatureCost = readonly [microseconds: number, signatureBytes: number];

function mlDsa(level: number, number: number, [microseconds, signatureBytes]: SignatureCost): KeyType {
  const name = `mldsa-${level}`;
  const { oid, nodeName } = getMlDsaParameterSet(level);
  const traits = { ...signs, number, label: name };
  return { family: 'mldsa', name, nodeName, oid, microseconds, signatureBytes, ...traits };
}

function raw(
  name: string,
  number: number,
  oid: string,
  [microseconds, signatureBytes]: SignatureCost = [0, 0],
): KeyType {
  const traits = { ...signs, canSign: signatureBytes > 0, number, label: name };
  return { family: 'raw', name, oid, microseconds, signatureBytes, ...traits };
}

/** Defines an SLH-DSA key type (FIPS 205), named after Vault Enterprise's `parameter_set`. */
function slhDsa(set: string, arc: number, cost: SignatureCost): KeyType {
  return raw(`slh-dsa-${set}`, firstLockstepTypeNumber + arc, `2.16.840.1.101.3.4.3.${arc}`, cost);
}

const all: readonly KeyType[] = [
  aead('aes256-gcm96', 32, 0),
  aead('aes128-gcm96', 16, 8),
  aead('chacha20-poly1305', 32, 5),
  aead('xchacha20-poly1305', 32, 11),
  { family: 'ed25519', name: 'ed25519', ...signs, canDerive: true, number: 2, label: 'ed25519' },
  // Timings are approximate, for OpenSSL on one server core.
  ec(256, 1, 50),
  ec(384, 6, 1_000),
  ec(521, 7, 2_500),
  rsa(2048, 3, 700),
  rsa(3072, 9, 2_200),
  rsa(4096, 4, 4_500),
  mlDsa(44, 12, [1_000, 2_420]),
  mlDsa(65, 13, [1_500, 3_309]),
  mlDsa(87, 14, [2_100, 4_627]),
  otherEc('secp256k1', 256, 1_000, 700),
  otherEc('brainpoolP256r1', 256, 1_001, 700),
  otherEc('brainpoolP384r1', 384, 1_002, 1_500),
  otherEc('brainpoolP512r1', 512, 1_003, 2_500),
  raw('x25519', 1_010, '1.3.101.110'),
  raw('x448', 1_011, '1.3.101.111'),
  raw('ed448', 1_013, '1.3.101.113', [300, 114]),
  slhDsa('sha2-128s', 20, [450_000, 7_856]),
  slhDsa('sha2-128f', 21, [25_000, 17_088]),
  slhDsa('sha2-192s', 22, [850_000, 16_224]),
  slhDsa('sha2-192f', 23, [35_000, 35_664]),
  slhDsa('sha2-256s', 24, [800_000, 29_792]),
  slhDsa('sha2-256f', 25, [70_000, 49_856]),
  slhDsa('shake-128s', 26, [1_100_000, 7_856]),
  slhDsa('shake-128f', 27, [50_000, 17_088]),
  slhDsa('shake-192s', 28, [1_900_000, 16_224]),
  slhDsa('shake-192f', 29, [85_000, 35_664]),
  slhDsa('shake-256s', 30, [1_700_000, 29_792]),
  slhDsa('shake-256f', 31, [175_000, 49_856]),
  { family: 'hmac', name: 'hmac', canEncrypt: false, canSign: false, canDerive: false, number: 10, label: 'hmac' },
];

const byName: ReadonlyMap<string, KeyType> = new Map(all.map((type) => [type.name, type]));

/** Returns the key type with this name, or undefined if it is unknown. */
export function findKeyType(name: string): KeyType | undefined {
  return byName.get(name);
}

export function findKeyTypeByNumber(number: number): KeyType | undefined {
  return all.find((type) => type.number === number);
}

/** Reports whether the type is absent from the Vault and OpenBao backup format. Such keys are backed up as PKCS #8. */
export function isKeyTypeUnknownToVault({ number }: KeyType): boolean {
  return number >= firstLockstepTypeNumber;
}

/** Reports whether a transit or Node.js key type name is an SLH-DSA variant. */
export function isSlhDsa(name = ''): boolean {
  return name.startsWith('slh-dsa-');
}

/** Reports whether a key of this type can be the base key for `derive-key`. */
export function supportsKeyAgreement({ family, canSign }: KeyType): boolean {
  return family === 'ec' || (family === 'raw' && !canSign);
}
