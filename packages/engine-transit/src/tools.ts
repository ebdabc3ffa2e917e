// Hash and random byte handlers, shared by the transit engine and `sys/tools/`.
import { hash as hashOf } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { integerField, textField, type FieldValues, ignoreEmpty } from '@lockstep/contract/fields';
import { aliasField } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { requireBase64 } from './base64.ts';
import { requireHashAlgorithm } from './hashes.ts';
import { createBase64InputField } from './input-fields.ts';

/** Maximum random bytes per request, as in Vault. */
export const randomBytesMax: number = 128 * 1024;

export type HashRequest = FieldValues<typeof hashFields>;
export const hashFields = {
  input: secretField(createBase64InputField('Base64-encoded input to hash')),
  algorithm: textField({ description: 'Hash algorithm: sha2-… or sha3-…', default: 'sha2-256' }),
  urlalgorithm: aliasField('algorithm', textField({ description: 'Hash algorithm, as a path parameter' })),
  format: textField({ description: 'Output encoding: hex or base64', default: 'hex' }),
};

export function hashInput(_call: Call, request: HashRequest): Decision<never> {
  if (request.input === undefined) throw new LockstepError('invalid-input', 'input missing');
  const input = requireBase64('input', request.input, 'unable to decode input as base64: ');
  const hash = requireHashAlgorithm(request.urlalgorithm ?? request.algorithm, { sha1: false });
  const encoding = requireEncoding(request.format);
  return { reply: { data: { sum: hashOf(hash, input, encoding) } } };
}

export type RandomRequest = FieldValues<typeof randomFields>;
export const randomFields = {
  bytes: integerField({ description: 'Number of bytes to generate', default: 32 }),
  urlbytes: aliasField('bytes', textField({ description: 'Number of bytes or entropy source, as a path parameter' })),
  source: ignoreEmpty(
    textField({
      description: 'Entropy source: platform, seal or all; they are equivalent in Lockstep',
      default: 'platform',
    }),
  ),
  format: textField({ description: 'Output encoding: base64 or hex', default: 'base64' }),
};

const sources: readonly string[] = ['platform', 'seal', 'all'];

export function generateRandomBytes(call: Call, request: RandomRequest): Decision<never> {
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', rule);
  };
  const inPath = request.urlbytes !== undefined && !sources.includes(request.urlbytes) ? request.urlbytes : undefined;
  const count = inPath === undefined ? request.bytes : /^\d{1,9}$/.test(inPath) ? Number(inPath) : Number.NaN;
  if (Number.isNaN(count)) refuse(`the number of bytes in the path must be a whole number, not "${inPath}"`);
  if (count < 1) refuse("'bytes' cannot be less than 1");
  if (count > randomBytesMax) refuse(`'bytes' should be less than ${randomBytesMax}`);
  if (!sources.includes(request.source))
    refuse(`unsupported entropy source "${request.source}"; must be "platform" or "seal", or "all"`);
  const encoding = requireEncoding(request.format);
  return { reply: { data: { random_bytes: call.random(count).toString(encoding) } } };
}

function requireEncoding(format: string): 'hex' | 'base64' {
  if (format === 'hex' || format === 'base64') return format;
  throw new LockstepError('invalid-input', `unsupported encoding format "${format}"; must be "hex" or "base64"`);
}
