// Encodes and signs OpenSSH certificates (PROTOCOL.certkeys).
import { type KeyObject, sign } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { toSshPublicKey, type SshPublicKey } from './public-key.ts';
import { encodeMpint, encodeSshString, encodeUint32, encodeUint64 } from './ssh-wire.ts';

/** Largest RSA key that signs in the worker pool for short tasks. Larger keys take tens of milliseconds. */
const rsaBitsForShortTaskMax = 4_096;

export interface SshCertificateFields {
  readonly serial: bigint;
  readonly type: 'user' | 'host';
  readonly keyId: string;
  readonly principals: readonly string[];
  /** Start of the validity period, in seconds since the Unix epoch. */
  readonly validAfter: number;
  readonly validBefore: number;
  readonly criticalOptions: Options;
  readonly extensions: Options;
}
type Options = { readonly [name: string]: string };

/** A CA private key and its SSH signature algorithm, such as `rsa-sha2-256` or `ssh-ed25519`. */
export interface CaSigner {
  readonly key: KeyObject;
  readonly algorithm: string;
}

/** Signs a certificate and returns it in the single-line format of a `*-cert.pub` file. */
export async function signCertificate(
  call: Pick<Call, 'random' | 'offload'>,
  key: SshPublicKey,
  fields: SshCertificateFields,
  signer: CaSigner,
): Promise<string> {
  const algorithm = `${key.algorithm.replace('@openssh.com', '')}-cert-v01@openssh.com`;
  const body = Buffer.concat([
    encodeSshString(algorithm),
    encodeSshString(call.random(32)),
    // The public key's fields, without the leading algorithm name.
    key.blob.subarray(4 + key.algorithm.length),
    encodeUint64(fields.serial),
    encodeUint32(fields.type === 'user' ? 1 : 2),
    encodeSshString(fields.keyId),
    encodeSshString(Buffer.concat(fields.principals.map(encodeSshString))),
    encodeUint64(BigInt(fields.validAfter)),
    encodeUint64(BigInt(fields.validBefore)),
    encodeSshString(encodeOptions(fields.criticalOptions)),
    encodeSshString(encodeOptions(fields.extensions)),
    encodeSshString(''),
    encodeSshString(toSshPublicKey(signer.key).blob),
  ]);
  const signature = Buffer.from(await signBody(call, { ...signer, body }));
  return `${algorithm} ${Buffer.concat([body, encodeSshString(signature)]).toString('base64')}\n`;
}

/** Encodes options sorted by name, as OpenSSH requires. A non-empty value is wrapped in a second SSH string. */
function encodeOptions(given: Options): Buffer {
  const names = Object.keys(given).toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  return Buffer.concat(
    names.flatMap((name) => {
      const value = given[name] ?? '';
      return [encodeSshString(name), encodeSshString(value === '' ? '' : encodeSshString(value))];
    }),
  );
}

interface SigningJob extends CaSigner {
  readonly body: Uint8Array;
}

async function signBody(call: Pick<Call, 'offload'>, work: SigningJob): Promise<Uint8Array> {
  const rsaBits = work.key.asymmetricKeyDetails?.modulusLength;
  if (rsaBits === undefined) return createSshSignature(work);
  const isShort = rsaBits <= rsaBitsForShortTaskMax;
  return await call.offload({
    module: new URL(import.meta.url),
    exportName: 'createSshSignature',
    argument: work,
    isShort,
  });
}

const hashes: { readonly [algorithm: string]: string | undefined } = {
  'ssh-rsa': 'sha1',
  'rsa-sha2-256': 'sha256',
  'rsa-sha2-512': 'sha512',
  'ecdsa-sha2-nistp256': 'sha256',
  'ecdsa-sha2-nistp384': 'sha384',
  'ecdsa-sha2-nistp521': 'sha512',
};

/** Signs `body` and returns the signature in SSH wire format. Exported so that it can run in a worker thread. */
export function createSshSignature({ key, algorithm, body }: SigningJob): Uint8Array {
  const bytes = sign(hashes[algorithm], body, { key, dsaEncoding: 'ieee-p1363' });
  if (!algorithm.startsWith('ecdsa')) return Buffer.concat([encodeSshString(algorithm), encodeSshString(bytes)]);
  const half = bytes.length / 2;
  const numbers = Buffer.concat([encodeMpint(bytes.subarray(0, half)), encodeMpint(bytes.subarray(half))]);
  return Buffer.concat([encodeSshString(algorithm), encodeSshString(numbers)]);
}
