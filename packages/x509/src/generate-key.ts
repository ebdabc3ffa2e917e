// Generates key pairs. Elliptic curve and ML-DSA keys use the caller's random source. This module DER-encodes them
// itself, because OpenSSL's encoder is slow.
import { createECDH } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { bitString, type Der, encode, tagExplicit, integer, octetString, sequence } from './der.ts';
import type { GeneratedRsaKey } from './generate-rsa-key.ts';
import { encodeMlDsaPkcs8, getMlDsaParameterSet, mlDsaParameterSets, mlDsaSeedBytes } from './ml-dsa.ts';
import { type Curve, curves, ed25519Algorithm, type KeyType, type PublicKey, rsaAlgorithm } from './public-key.ts';
import { extractPublicKey, loadStoredPrivateKey } from './stored-key.ts';

/** Maximum attempts to sample an EC private key. Each attempt fails with probability at most 2^-32. */
const keyGenerationAttemptsMax = 128;

export interface KeySpec {
  readonly type: KeyType;
  /** Key size in bits. 0 selects the type's default: P-256, RSA-2048 or ML-DSA-44. */
  readonly bits: number;
}

export interface KeyPair {
  readonly publicKey: PublicKey;
  readonly pkcs8: Buffer;
  /** The key in SEC 1 (`EC PRIVATE KEY`) or PKCS #1 (`RSA PRIVATE KEY`) format. Other types have only PKCS #8. */
  readonly traditional: { readonly label: string; readonly der: Buffer };
}

/** The sizes that can be generated, with the default first. */
const sizesByType = {
  rsa: [2048, 3072, 4096],
  ec: curves.map(({ bits }) => bits),
  mldsa: mlDsaParameterSets.map(({ bits }) => bits),
};

/** Validates a key size and applies the type's default. Throws `invalid-input` for unsupported `key_bits`. */
export function resolveKeySpec(type: KeyType, bits: number): KeySpec {
  // Ignore the size for Ed25519, where it is fixed. Terraform sends key_bits=2048 by default for every key type.
  if (type === 'ed25519') return { type, bits: 0 };
  const allowed = sizesByType[type];
  const size = bits === 0 ? (allowed[0] ?? 0) : bits;
  if (!allowed.includes(size))
    throw new LockstepError('invalid-input', `key_bits must be one of ${allowed.join(', ')} for keys of type ${type}`);
  return { type, bits: size };
}

export async function generateKey(call: Pick<Call, 'random' | 'offload'>, spec: KeySpec): Promise<KeyPair> {
  if (spec.type === 'rsa') return await generateRsaKeyPair(call, spec.bits);
  if (spec.type === 'ed25519') return generateEd25519KeyPair(call);
  if (spec.type === 'mldsa') return generateMlDsaKeyPair(call, spec.bits);
  const curve = curves.find(({ bits }) => bits === spec.bits);
  if (curve === undefined) throw new LockstepError('invalid-input', `there is no curve of ${spec.bits} bits`);
  return generateEcKeyPair(curve, call.random);
}

async function generateRsaKeyPair(call: Pick<Call, 'offload'>, bits: number): Promise<KeyPair> {
  const created = await call.offload<GeneratedRsaKey>({
    module: new URL('./generate-rsa-key.ts', import.meta.url),
    exportName: 'generateRsaKey',
    argument: bits,
  });
  const raw = created.publicPkcs1;
  return {
    publicKey: { type: 'rsa', bits, raw, spki: encode(sequence(rsaAlgorithm, bitString(raw))) },
    pkcs8: Buffer.from(created.pkcs8),
    traditional: { label: 'RSA PRIVATE KEY', der: Buffer.from(created.pkcs1) },
  };
}

function generateEd25519KeyPair(call: Pick<Call, 'random'>): KeyPair {
  const pkcs8 = encode(sequence(integer(0), ed25519Algorithm, octetString(octetString(call.random(32)))));
  const spki = extractPublicKey(loadStoredPrivateKey(pkcs8)).export({
    type: 'spki',
    format: 'der',
  });
  return {
    publicKey: { type: 'ed25519', bits: 0, spki, raw: spki.subarray(-32) },
    pkcs8,
    traditional: { label: 'PRIVATE KEY', der: pkcs8 },
  };
}

function generateMlDsaKeyPair(call: Pick<Call, 'random'>, bits: number): KeyPair {
  const set = getMlDsaParameterSet(bits);
  const pkcs8 = encodeMlDsaPkcs8(set, call.random(mlDsaSeedBytes));
  const spki = extractPublicKey(loadStoredPrivateKey(pkcs8)).export({ type: 'spki', format: 'der' });
  return {
    publicKey: { type: 'mldsa', bits, spki, raw: spki.subarray(-set.publicKeyBytes) },
    pkcs8,
    traditional: { label: 'PRIVATE KEY', der: pkcs8 },
  };
}

/** Reusable ECDH context and pre-encoded parameters for one curve. */
interface CurveWriter {
  readonly ecdh: ReturnType<typeof createECDH>;
  readonly parameters: Buffer;
}

const curveWriters: ReadonlyMap<Curve, CurveWriter> = new Map(
  curves.map((curve) => [
    curve,
    {
      ecdh: createECDH(curve.nodeName),
      parameters: encode(tagExplicit(0, curve.oid)),
    },
  ]),
);

const versionOne = encode(integer(1));
const versionZero = encode(integer(0));

function generateEcKeyPair(curve: Curve, random: (size: number) => Buffer): KeyPair {
  const writer = curveWriters.get(curve);
  if (writer === undefined) throw new Error(`invariant broken: no writer for ${curve.nodeName}`);
  const { secret, point } = generateScalar(writer.ecdh, curve, random);
  const publicBits: Der = tagExplicit(1, bitString(point));
  const scalar = octetString(secret);
  return {
    publicKey: { type: 'ec', bits: curve.bits, raw: point, spki: encode(sequence(curve.algorithm, bitString(point))) },
    get pkcs8() {
      return encode(sequence(versionZero, curve.algorithm, octetString(sequence(versionOne, scalar, publicBits))));
    },
    get traditional() {
      return { label: 'EC PRIVATE KEY', der: encode(sequence(versionOne, scalar, writer.parameters, publicBits)) };
    },
  };
}

/** Generates a private scalar by rejection sampling (FIPS 186-5 A.2.2). The first candidate is almost always valid. */
function generateScalar(
  ecdh: CurveWriter['ecdh'],
  curve: Curve,
  random: (size: number) => Buffer,
): { secret: Buffer; point: Buffer } {
  const unused = curve.coordinateBytes * 8 - curve.bits;
  for (let attempt = 0; attempt < keyGenerationAttemptsMax; attempt++) {
    const secret = Buffer.from(random(curve.coordinateBytes));
    secret[0] = (secret[0] ?? 0) & (0xff >> unused);
    if (!isValidScalar(curve, secret)) continue;
    ecdh.setPrivateKey(secret);
    return { secret, point: ecdh.getPublicKey() };
  }
  throw new LockstepError(
    'internal',
    `no valid private key after ${keyGenerationAttemptsMax} attempts: the source of randomness is broken`,
  );
}

/** The orders of the curves' base points (SEC 2 §2.4.2, §2.5.1, §2.6.1). */
const orders: { readonly [bits: number]: Buffer } = {
  256: Buffer.from('ffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551', 'hex'),
  384: Buffer.from(
    'ffffffffffffffffffffffffffffffffffffffffffffffffc7634d81f4372ddf581a0db248b0a77aecec196accc52973',
    'hex',
  ),
  521: Buffer.from(
    '01fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffa51868783bf2f966b7fcc0148f709a5d03bb5c9b8899c47aebb6fb71e91386409',
    'hex',
  ),
};

function isValidScalar(curve: Curve, secret: Buffer): boolean {
  const order = orders[curve.bits];
  return order !== undefined && secret.compare(order) < 0 && secret.some((byte) => byte !== 0);
}
