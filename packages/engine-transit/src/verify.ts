import { type KeyObject, timingSafeEqual } from 'node:crypto';
import type { Call, Decision } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import type { FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { secretField } from '@lockstep/contract/secret-fields';
import { extractPublicKey } from '@lockstep/x509/stored-key';
import { decodeBase64Url, requireBase64 } from './base64.ts';
import { batchItemReferenceField, createBatchInputField, runBatch } from './batches.ts';
import type { KeyVersion, TransitFact } from './facts.generated.ts';
import { requireHashAlgorithm } from './hashes.ts';
import { derivationContextField, createBase64InputField, keyNameField } from './input-fields.ts';
import { runCryptoOperation } from './run-work.ts';
import {
  resolveHashName,
  estimateSigningMicroseconds,
  parseSignatureScheme,
  type SignatureScheme,
  signatureSchemeFields,
  type SignatureSchemeRequest,
} from './sign.ts';
import {
  requireHmacKey,
  deriveContextKey,
  loadEd25519Key,
  computeHmac,
  loadPublicKey,
  requireDerivationContext,
  requireUsableKey,
  type UsableKey,
  selectDecryptionVersion,
} from './usable-key.ts';
import { decodeVersionedPayload, parseVersionPrefixedValue, type VersionPrefixedValue } from './versioned-text.ts';

type VerifyItem = FieldValues<typeof itemFields>;
const itemFields = {
  input: secretField(createBase64InputField('Base64-encoded input to verify')),
  context: derivationContextField,
  signature: createBase64InputField('Signature returned by the sign endpoint'),
  hmac: createBase64InputField('HMAC returned by the hmac endpoint'),
};

export type VerifyRequest = FieldValues<typeof verifyFields>;
export const verifyFields = {
  ...signatureSchemeFields,
  ...itemFields,
  name: keyNameField,
  batch_input: createBatchInputField(itemFields),
};

/** Verifies signatures or HMACs. In a batch, the first item determines which kind all items must contain. */
export async function verify(call: Call, request: VerifyRequest): Promise<Decision<TransitFact>> {
  const items = request.batch_input;
  const first = items === undefined ? request : items[0];
  const field = first?.['signature'] !== undefined ? 'signature' : 'hmac';
  if (first?.[field] === undefined)
    throw new LockstepError('invalid-input', "neither a 'signature' nor an 'hmac' were given to verify");
  if (items?.some((item) => item[field] === undefined) === true)
    throw new LockstepError('invalid-input', `some elements of batch_input are missing '${field}'`);
  const missing = field === 'signature' ? 'signature verification key not found' : 'encryption key not found';
  const key = requireUsableKey(call, request.name, missing);
  const check = field === 'signature' ? createSignatureVerifier(call, key, request) : createHmacVerifier(key, request);
  const verifyItem = async (item: VerifyItem): Promise<JsonObject> => ({ valid: await check(item) });
  if (items === undefined) return { reply: { data: await verifyItem(request) } };
  const { results } = await runBatch({
    signal: call.signal,
    items,
    fields: { ...itemFields, reference: batchItemReferenceField },
    processItem: (item) => {
      if (item.input === undefined) throw new LockstepError('invalid-input', 'missing input', { field: 'input' });
      return verifyItem(item);
    },
    failureFields: field === 'signature' ? { valid: false } : {},
  });
  return { reply: { data: { batch_results: results } } };
}

type Verifier = (item: VerifyItem) => boolean | Promise<boolean>;

function createSignatureVerifier(call: Call, key: UsableKey, request: SignatureSchemeRequest): Verifier {
  if (!key.type.canSign)
    throw new LockstepError('invalid-input', `key type ${key.type.name} does not support verification`);
  const scheme = parseSignatureScheme(key.type, request);
  return async (item) => {
    const input = requireBase64('input', item.input ?? '', 'unable to decode input as base64: ');
    const context = requireBase64('context', item.context);
    requireDerivationContext(key.settings, context);
    const { version, signature } = withFieldNameInErrors('signature', () => {
      const parsed = parseVersionPrefixedValue(item.signature ?? '', 'signature');
      return {
        ...selectDecryptionVersion(key, parsed.version, 'signature'),
        signature: decodeSignature(key, parsed, scheme),
      };
    });
    const work = { ...scheme, key: getVerificationKey(key, version, context), input, signature };
    // Estimate the cost: RSA verification is fast, but elliptic curve verification costs about as much as signing.
    return await runCryptoOperation(
      call,
      'checkSignature',
      work,
      key.type.family === 'rsa' ? 0 : estimateSigningMicroseconds(key.type, scheme),
    );
  };
}

function decodeSignature({ type }: UsableKey, parsed: VersionPrefixedValue, scheme: SignatureScheme): Buffer {
  const bytes = scheme.isJws ? decodeBase64Url(parsed.text) : decodeVersionedPayload(parsed, 'signature');
  if (bytes === undefined) throw new LockstepError('invalid-input', 'invalid base64 signature value');
  // A DER ECDSA signature starts with a SEQUENCE tag. Report anything else as malformed input, not as a failed
  // verification.
  if (type.family === 'ec' && !scheme.isJws && bytes[0] !== 0x30)
    throw new LockstepError('invalid-input', 'supplied signature is invalid');
  return bytes;
}

function getVerificationKey({ settings }: UsableKey, version: KeyVersion, context: Buffer): KeyObject {
  return settings.isDerived
    ? extractPublicKey(loadEd25519Key(deriveContextKey(version.secret, context, 32)))
    : loadPublicKey(version);
}

function createHmacVerifier(key: UsableKey, request: SignatureSchemeRequest): Verifier {
  const hash = withFieldNameInErrors('hash_algorithm', () =>
    requireHashAlgorithm(resolveHashName(request), { sha1: true }),
  );
  return (item) => {
    const input = requireBase64('input', item.input ?? '', 'unable to decode input as base64: ');
    const { version, given } = withFieldNameInErrors('hmac', () => {
      const parsed = parseVersionPrefixedValue(item.hmac ?? '', 'HMAC to verify');
      return {
        ...selectDecryptionVersion(key, parsed.version, 'HMAC'),
        given: decodeVersionedPayload(parsed, 'HMAC to verify'),
      };
    });
    const created = computeHmac(hash, requireHmacKey(version), input);
    return given.length === created.length && timingSafeEqual(given, created);
  };
}
