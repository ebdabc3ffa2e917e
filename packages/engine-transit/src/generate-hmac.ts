import type { Call, Decision } from '@lockstep/contract/engine';
import { withFieldNameInErrors, LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { aliasField } from '@lockstep/contract/canonical';
import { secretField } from '@lockstep/contract/secret-fields';
import { requireBase64 } from './base64.ts';
import { batchItemReferenceField, createBatchInputField, runBatch } from './batches.ts';
import type { TransitFact } from './facts.generated.ts';
import { requireHashAlgorithm } from './hashes.ts';
import { createBase64InputField, keyVersionField, keyNameField } from './input-fields.ts';
import { requireHmacKey, computeHmac, requireUsableKey, selectEncryptionVersion } from './usable-key.ts';
import { formatVersionPrefixedValue } from './versioned-text.ts';

type MacItem = FieldValues<typeof itemFields>;
const itemFields = { input: secretField(createBase64InputField('Base64-encoded input')) };

export type HmacRequest = FieldValues<typeof hmacRequestFields>;
export const hmacRequestFields = {
  ...itemFields,
  algorithm: textField({ description: 'Hash algorithm: sha1, sha2-… or sha3-…', default: 'sha2-256' }),
  urlalgorithm: aliasField('algorithm', textField({ description: 'Hash algorithm, as a path parameter' })),
  key_version: keyVersionField,
  name: keyNameField,
  batch_input: createBatchInputField(itemFields),
};

/** Computes an HMAC. Works with any key type, because a key version has a separate HMAC key. */
export async function generateHmac(call: Call, request: HmacRequest): Promise<Decision<TransitFact>> {
  const key = requireUsableKey(call, request.name);
  const hash = withFieldNameInErrors('algorithm', () =>
    requireHashAlgorithm(request.urlalgorithm ?? request.algorithm, { sha1: true }),
  );
  const { number, version } = selectEncryptionVersion(key, request.key_version);
  const processItem = ({ input }: MacItem): JsonObject => {
    if (input === undefined) throw new LockstepError('invalid-input', 'missing input for HMAC');
    const bytes = requireBase64('input', input, 'unable to decode input as base64: ');
    return { hmac: formatVersionPrefixedValue(number, computeHmac(hash, requireHmacKey(version), bytes)) };
  };
  if (request.batch_input === undefined) return { reply: { data: processItem(request) } };
  const fields = { ...itemFields, reference: batchItemReferenceField };
  const { results } = await runBatch({ signal: call.signal, items: request.batch_input, fields, processItem });
  return { reply: { data: { batch_results: results } } };
}
