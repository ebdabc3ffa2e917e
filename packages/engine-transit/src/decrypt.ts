import type { Call, Decision } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { loadSymmetricKey } from '@lockstep/contract/symmetric-key';
import type { FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { requireBase64 } from './base64.ts';
import { createBatchFields, buildBatchReply, batchItemReferenceField, runBatch } from './batches.ts';
import { aeadDecrypt } from './ciphers.ts';
import { requireNoAssociatedData, requireEncryptionSupport, encryptPlaintext } from './encrypt.ts';
import type { TransitFact } from './facts.generated.ts';
import {
  associatedDataField,
  derivationContextField,
  createBase64InputField,
  keyVersionField,
} from './input-fields.ts';
import { runCryptoOperation } from './run-work.ts';
import {
  type SelectedKeyVersion,
  deriveContextKey,
  loadPrivateKey,
  requireDerivationContext,
  requireUsableKey,
  type UsableKey,
  selectDecryptionVersion,
} from './usable-key.ts';
import { decodeVersionedPayload, parseVersionPrefixedValue } from './versioned-text.ts';

type CiphertextItem = FieldValues<typeof ciphertextFields>;
const ciphertextFields = {
  ciphertext: createBase64InputField('Ciphertext returned by the encrypt endpoint'),
  context: derivationContextField,
  associated_data: associatedDataField,
};
type RewrapItem = FieldValues<typeof rewrapItemFields>;

export type DecryptRequest = FieldValues<typeof decryptFields>;
export const decryptFields = {
  ...ciphertextFields,
  ...createBatchFields(ciphertextFields),
};
export type RewrapRequest = FieldValues<typeof rewrapFields>;
const rewrapItemFields = { ...ciphertextFields, key_version: keyVersionField };
export const rewrapFields = { ...rewrapItemFields, ...createBatchFields(rewrapItemFields) };

export async function decrypt(call: Call, request: DecryptRequest): Promise<Decision<TransitFact>> {
  const key = requireUsableKey(call, request.name);
  const processItem = async (item: CiphertextItem): Promise<JsonObject> => ({
    plaintext: (await decryptItem(call, key, item)).toString('base64'),
  });
  const { batch_input: items, partial_failure_response_code: failureCode } = request;
  if (items === undefined) return { reply: { data: await processItem(request) } };
  const fields = { ...ciphertextFields, reference: batchItemReferenceField };
  return {
    reply: buildBatchReply(
      await runBatch({ signal: call.signal, items, fields, processItem, failureFields: { plaintext: '' } }),
      failureCode,
    ),
  };
}

/** Re-encrypts a ciphertext with the latest or requested key version, without revealing the plaintext. */
export async function rewrap(call: Call, request: RewrapRequest): Promise<Decision<TransitFact>> {
  const key = requireUsableKey(call, request.name);
  const processItem = async (item: RewrapItem): Promise<JsonObject> =>
    encryptPlaintext(call, key, { ...item, plaintext: await decryptItem(call, key, item) });
  if (request.batch_input === undefined) return { reply: { data: await processItem(request) } };
  const fields = { ...rewrapItemFields, reference: batchItemReferenceField };
  const { results } = await runBatch({ signal: call.signal, items: request.batch_input, fields, processItem });
  return { reply: { data: { batch_results: results } } };
}

async function decryptItem(call: Call, key: UsableKey, item: CiphertextItem): Promise<Buffer> {
  requireEncryptionSupport(key);
  if (item.ciphertext === undefined || item.ciphertext === '')
    throw new LockstepError('invalid-input', 'missing ciphertext to decrypt', { field: 'ciphertext' });
  const context = requireBase64('context', item.context);
  const associatedData = requireBase64('associated_data', item.associated_data);
  const { ciphertext } = item;
  const parsed = withFieldNameInErrors('ciphertext', () => parseVersionPrefixedValue(ciphertext, 'ciphertext'));
  const { version } = withFieldNameInErrors('ciphertext', () =>
    selectDecryptionVersion(key, parsed.version, 'ciphertext'),
  );
  requireDerivationContext(key.settings, context);
  const sealed = withFieldNameInErrors('ciphertext', () => decodeVersionedPayload(parsed, 'ciphertext'));
  const { type, settings } = key;
  if (type.family === 'rsa') {
    requireNoAssociatedData(type.name, associatedData);
    return await openRsa(call, type, { version, sealed });
  }
  if (type.family !== 'aead') throw new Error(`invariant broken: no cipher for key type ${type.name}`);
  const secret = settings.isDerived
    ? deriveContextKey(version.secret, context, type.bytes)
    : loadSymmetricKey(version.secret);
  const plaintext = aeadDecrypt(sealed, { name: type.name, key: secret, associatedData });
  if (plaintext === 'short')
    throw new LockstepError('invalid-input', 'invalid ciphertext length', { field: 'ciphertext' });
  if (plaintext === undefined)
    throw new LockstepError('invalid-input', 'cipher: message authentication failed', { field: 'ciphertext' });
  return plaintext;
}

async function openRsa(
  call: Call,
  type: UsableKey['type'] & { readonly family: 'rsa' },
  { version, sealed }: { readonly version: SelectedKeyVersion['version']; readonly sealed: Buffer },
): Promise<Buffer> {
  const key = loadPrivateKey(type, version);
  if (key === undefined)
    throw new LockstepError('invalid-input', 'this version has only a public key, which cannot decrypt');
  const plaintext = await runCryptoOperation(
    call,
    'decryptRsa',
    { key, hash: 'sha256', ciphertext: sealed },
    type.microseconds,
  );
  if (plaintext === undefined)
    throw new LockstepError('invalid-input', 'failed to RSA decrypt the ciphertext', { field: 'ciphertext' });
  return Buffer.from(plaintext);
}
