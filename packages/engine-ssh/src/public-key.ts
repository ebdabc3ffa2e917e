// Parses and formats OpenSSH public keys, such as `ssh-ed25519 AAAA… comment`.
import type { KeyObject } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { checkEdwardsPoint, checkRsaKeyComponents } from '@lockstep/x509/untrusted-key';
import { rsaBitsMax } from './limits.ts';
import { encodeMpint, SshReader, encodeSshString } from './ssh-wire.ts';

export type KeyFamily = 'rsa' | 'ecdsa' | 'ed25519';

export interface SshPublicKey {
  /** SSH algorithm name, such as `ssh-rsa` or `sk-ssh-ed25519@openssh.com`. */
  readonly algorithm: string;
  readonly family: KeyFamily;
  /** Key size in bits. 0 for Ed25519, whose size is fixed. */
  readonly bits: number;
  /** The key in SSH wire format, including the leading algorithm name. */
  readonly blob: Buffer;
}

const curves: { readonly [name: string]: number } = { nistp256: 256, nistp384: 384, nistp521: 521 };
const securityKey = '@openssh.com';

/** Parses an OpenSSH public key, ignoring a trailing comment. `field` names the input in error messages. */
export function parsePublicKey(text: string, field: string): SshPublicKey {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `failed to parse ${field} as SSH key: ${rule}`);
  };
  // Vault also accepts the base64 key without the algorithm prefix.
  const [first = '', base64 = first] = text.trim().split(/\s+/);
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(base64)) return refuse('expected an algorithm name followed by a base64 key');
  const blob = Buffer.from(base64, 'base64');
  const reader = new SshReader(blob, field);
  const algorithm = reader.text();
  if (first !== base64 && first !== algorithm) return refuse('the algorithm name does not match the encoded key');
  const kind =
    readKeyParameters(algorithm, reader, field) ?? refuse(`keys of type ${algorithm.slice(0, 64)} are not supported`);
  // FIDO security keys have an additional application string.
  if (algorithm.startsWith('sk-')) reader.string();
  reader.finish();
  return { algorithm, ...kind, blob };
}

function readKeyParameters(
  algorithm: string,
  reader: SshReader,
  field: string,
): Pick<SshPublicKey, 'family' | 'bits'> | undefined {
  const plain = algorithm.startsWith('sk-') ? algorithm.slice(3).replace(securityKey, '') : algorithm;
  if (plain === 'ssh-rsa') {
    const exponent = reader.positive();
    const modulus = reader.positive();
    const bits = (modulus.length - 1) * 8 + (32 - Math.clz32(modulus[0] ?? 0));
    checkRsaKeyComponents({ n: modulus, e: exponent }, field, rsaBitsMax);
    return { family: 'rsa', bits };
  }
  if (plain === 'ssh-ed25519') {
    checkEdwardsPoint('Ed25519', reader.string(), field);
    return { family: 'ed25519', bits: 0 };
  }
  const curveName = plain.replace('ecdsa-sha2-', '');
  const bits = Object.hasOwn(curves, curveName) ? curves[curveName] : undefined;
  if (bits === undefined || !plain.startsWith('ecdsa-sha2-')) return undefined;
  const curve = reader.text();
  const point = reader.string();
  if (!plain.endsWith(curve) || point[0] !== 4 || point.length !== 1 + 2 * Math.ceil(bits / 8))
    reader.refuse('must be an uncompressed point of its curve');
  return { family: 'ecdsa', bits };
}

/** Converts the public part of a Node.js key to an SSH public key. */
export function toSshPublicKey(key: KeyObject): SshPublicKey {
  const { kty, crv, n, e, x, y } = key.export({ format: 'jwk' });
  const part = (text: string | undefined): Buffer => Buffer.from(text ?? '', 'base64url');
  const created = (algorithm: string, ...parts: readonly Buffer[]): Pick<SshPublicKey, 'algorithm' | 'blob'> => ({
    algorithm,
    blob: Buffer.concat([encodeSshString(algorithm), ...parts]),
  });
  if (kty === 'RSA')
    return {
      ...created('ssh-rsa', encodeMpint(part(e)), encodeMpint(part(n))),
      family: 'rsa',
      bits: key.asymmetricKeyDetails?.modulusLength ?? 0,
    };
  if (kty === 'OKP') return { ...created('ssh-ed25519', encodeSshString(part(x))), family: 'ed25519', bits: 0 };
  const bits = Number(crv?.slice('P-'.length));
  const curve = `nistp${bits}`;
  const point = Buffer.concat([Buffer.from([4]), part(x), part(y)]);
  return { ...created(`ecdsa-sha2-${curve}`, encodeSshString(curve), encodeSshString(point)), family: 'ecdsa', bits };
}

/** Formats a public key as a newline-terminated line for `authorized_keys` or `TrustedUserCAKeys`. */
export function formatPublicKey({ algorithm, blob }: Pick<SshPublicKey, 'algorithm' | 'blob'>): string {
  return `${algorithm} ${blob.toString('base64')}\n`;
}
