import type { KeyObject } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { booleanField, textField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { aliasField } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { requireBase64 } from './base64.ts';
import { type Batch, batchItemReferenceField, createBatchInputField, runBatch } from './batches.ts';
import type { KeyVersion, TransitFact } from './facts.generated.ts';
import { requireHashAlgorithm } from './hashes.ts';
import { derivationContextField, createBase64InputField, keyVersionField, keyNameField } from './input-fields.ts';
import { isSlhDsa, type KeyType } from './key-types.ts';
import { derivePublicKey } from './read-key.ts';
import { runCryptoOperation } from './run-work.ts';
import type { SignatureJob } from './signature-job.ts';
import {
  deriveContextKey,
  loadEd25519Key,
  loadPrivateKey,
  requireDerivationContext,
  requireUsableKey,
  type UsableKey,
  selectEncryptionVersion,
} from './usable-key.ts';
import { formatVersionPrefixedValue } from './versioned-text.ts';

/**
 * Maximum estimated signing time for one SLH-DSA batch. It is a third of the request timeout, so that a busy node still
 * finishes in time.
 */
const signingTimePerBatchMicrosecondsMax = 10_000_000;
/** Maximum total size of post-quantum signatures in a batch. In base64 they fit gRPC's default 4 MiB message limit. */
const batchSignatureBytesMax = 2048 * 1024;

/** Signature parameters, shared by all items in a batch. */
export type SignatureSchemeRequest = FieldValues<typeof signatureSchemeFields>;
export const signatureSchemeFields = {
  hash_algorithm: textField({ description: 'sha1, sha2-…, sha3-… or none; only for ECDSA and RSA' }),
  algorithm: aliasField('hash_algorithm', textField({ description: 'Deprecated alias of hash_algorithm' })),
  urlalgorithm: aliasField('hash_algorithm', textField({ description: 'Hash algorithm, as a path parameter' })),
  signature_algorithm: textField({ description: 'RSA signature algorithm: pss or pkcs1v15', default: '' }),
  marshaling_algorithm: textField({ description: 'Signature encoding: asn1, or jws for JWTs', default: 'asn1' }),
  salt_length: textField({ description: 'PSS salt length: auto, hash or a number of bytes', default: 'auto' }),
  prehashed: booleanField({ description: 'Treat the input as a digest; ECDSA and RSA only', default: false }),
};

const itemFields = {
  input: secretField(createBase64InputField('Base64-encoded input to sign')),
  context: derivationContextField,
};

export type SignRequest = FieldValues<typeof signFields>;
export const signFields = {
  ...signatureSchemeFields,
  ...itemFields,
  key_version: keyVersionField,
  name: keyNameField,
  batch_input: createBatchInputField(itemFields),
};

/** Validated signature parameters, without the key and input. */
export type SignatureScheme = Omit<SignatureJob, 'key' | 'input'> & { readonly isJws: boolean };

export function parseSignatureScheme(type: KeyType, request: SignatureSchemeRequest): SignatureScheme {
  const refuse = (field: string, rule: string): never => {
    throw new LockstepError('invalid-input', rule, { field });
  };
  const { marshaling_algorithm: marshaling, signature_algorithm: padding, prehashed } = request;
  if (marshaling !== 'asn1' && marshaling !== 'jws')
    refuse('marshaling_algorithm', `invalid marshaling type "${marshaling}"`);
  if (type.family === 'rsa' && !['', 'pss', 'pkcs1v15'].includes(padding))
    refuse('signature_algorithm', `unsupported rsa signature algorithm ${padding}`);
  const name = resolveHashName(request);
  if (type.family === 'raw' && prehashed) refuse('prehashed', `key type ${type.name} does not support prehashed input`);
  const hashesItself = !['ec', 'rsa'].includes(type.family);
  const isBare = name === 'none';
  if (isBare && !hashesItself && !(prehashed && padding === 'pkcs1v15'))
    refuse('hash_algorithm', 'hash_algorithm=none requires both prehashed=true and signature_algorithm=pkcs1v15');
  const hash = isBare
    ? undefined
    : withFieldNameInErrors('hash_algorithm', () => requireHashAlgorithm(name, { sha1: true }));
  return {
    // EdDSA, ML-DSA and SLH-DSA hash the message internally and ignore the requested hash.
    ...(hashesItself ? { hash: undefined, isPrehashed: false } : { hash, isPrehashed: prehashed }),
    rsaPadding: padding === 'pkcs1v15' ? 'pkcs1v15' : 'pss',
    saltBytes: parseSaltLength(request.salt_length.toLowerCase()),
    encoding: marshaling === 'jws' ? 'ieee-p1363' : 'der',
    isJws: marshaling === 'jws',
  };
}

/** Returns the requested hash name, or `sha2-256`. Ignores empty strings, which clients send for unset fields. */
export function resolveHashName(request: SignatureSchemeRequest): string {
  return (
    [request.urlalgorithm, request.hash_algorithm, request.algorithm].find(
      (name) => name !== undefined && name !== '',
    ) ?? 'sha2-256'
  );
}

function parseSaltLength(text: string): SignatureJob['saltBytes'] {
  if (text === 'auto' || text === '0') return 'max';
  if (text === 'hash' || text === '-1') return 'hash';
  if (/^\d{1,4}$/.test(text)) return Number(text);
  throw new LockstepError('invalid-input', `salt length must be 'auto', 'hash', or a number of bytes: ${text}`, {
    field: 'salt_length',
  });
}

/** Estimates the CPU time of one signature. Prehashed ECDSA runs in JavaScript and is much slower. */
export function estimateSigningMicroseconds(type: KeyType, scheme: SignatureScheme): number {
  if (type.family === 'ec') return scheme.isPrehashed ? type.microseconds + 3_000 : type.microseconds;
  return 'microseconds' in type ? type.microseconds : 0;
}

export async function sign(call: Call, request: SignRequest): Promise<Decision<TransitFact>> {
  const key = requireUsableKey(call, request.name, 'signing key not found');
  if (!key.type.canSign) throw new LockstepError('invalid-input', `key type ${key.type.name} does not support signing`);
  const signing = { key, scheme: parseSignatureScheme(key.type, request), keyVersion: request.key_version };
  if (request.batch_input === undefined)
    return { reply: { data: await signItem(call, signing, { ...request, input: request.input ?? '' }) } };
  requireBatchFits(key.type, request.batch_input);
  const { results } = await runBatch({
    signal: call.signal,
    items: request.batch_input,
    fields: { ...itemFields, reference: batchItemReferenceField },
    processItem: async ({ input, context }) => {
      if (input === undefined) throw new LockstepError('invalid-input', 'missing input');
      // In batch results, Vault names this field `publickey` instead of `public_key`.
      const { public_key: publickey, ...result } = await signItem(call, signing, { input, context });
      return publickey === undefined ? result : { ...result, publickey };
    },
    failureFields: { key_version: 0 },
  });
  return { reply: { data: { batch_results: results } } };
}

/** Enforces a lower batch size limit for post-quantum signatures, which are large or slow. */
function requireBatchFits(type: KeyType, { length }: Batch): void {
  if (!('signatureBytes' in type)) return;
  const itemsMax = Math.floor(
    Math.min(batchSignatureBytesMax / type.signatureBytes, signingTimePerBatchMicrosecondsMax / type.microseconds),
  );
  if (length > itemsMax)
    throw new LockstepError(
      'invalid-input',
      `key type ${type.name} signs at most ${itemsMax} items in a batch, got ${length}`,
    );
}

interface SigningOptions {
  readonly key: UsableKey;
  readonly scheme: SignatureScheme;
  readonly keyVersion: number;
}

async function signItem(
  call: Call,
  { key, scheme, keyVersion }: SigningOptions,
  item: { readonly input: string; readonly context: string },
): Promise<JsonObject> {
  const input = requireBase64('input', item.input, 'unable to decode input as base64: ');
  const context = requireBase64('context', item.context);
  requireDerivationContext(key.settings, context);
  const { number, version } = selectEncryptionVersion(key, keyVersion);
  const work = { ...scheme, key: getSigningKey(key, version, context), input };
  const signature = await runCryptoOperation(
    call,
    'makeSignature',
    work,
    estimateSigningMicroseconds(key.type, scheme),
  );
  if (signature === undefined && isSlhDsa(key.type.name))
    throw new LockstepError('invalid-input', `version ${number} is not a valid key: its halves do not match`);
  if (signature === undefined)
    throw new LockstepError(
      'invalid-input',
      'the input cannot be signed with these parameters; check its length, hash_algorithm and salt_length',
    );
  const text = formatVersionPrefixedValue(number, Buffer.from(signature), scheme.isJws ? 'base64url' : 'base64');
  const derivedFields = key.settings.isDerived ? { public_key: derivePublicKey(version, context) } : {};
  return { signature: text, key_version: number, ...derivedFields };
}

function getSigningKey({ type, settings }: UsableKey, version: KeyVersion, context: Buffer): KeyObject {
  if (settings.isDerived) return loadEd25519Key(deriveContextKey(version.secret, context, 32));
  const key = loadPrivateKey(type, version);
  if (key === undefined)
    throw new LockstepError('invalid-input', 'this version has only a public key, which cannot sign');
  return key;
}
