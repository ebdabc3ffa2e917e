import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { integerField, textField, type FieldValues } from '@lockstep/contract/fields';
import { encryptPlaintext } from './encrypt.ts';
import type { TransitFact } from './facts.generated.ts';
import { associatedDataField, derivationContextField, keyVersionField, keyNameField } from './input-fields.ts';
import { requireUsableKey } from './usable-key.ts';

export type DataKeyRequest = FieldValues<typeof dataKeyFields>;
export const dataKeyFields = {
  name: keyNameField,
  plaintext: textField({
    description: 'plaintext to include the unencrypted key, or wrapped to return only the ciphertext',
    required: true,
  }),
  bits: integerField({ description: 'Key size in bits: 128, 256 or 512', default: 256 }),
  context: derivationContextField,
  associated_data: associatedDataField,
  key_version: keyVersionField,
};

/** Generates a data key for envelope encryption and encrypts it with the named key. The data key is not stored. */
export function generateDataKey(call: Call, request: DataKeyRequest): Decision<TransitFact> {
  if (request.plaintext !== 'plaintext' && request.plaintext !== 'wrapped')
    throw new LockstepError('invalid-input', "Invalid path, must be 'plaintext' or 'wrapped'");
  const key = requireUsableKey(call, request.name);
  if (![128, 256, 512].includes(request.bits))
    throw new LockstepError('invalid-input', 'invalid bit length', { field: 'bits' });
  const created = call.random(request.bits / 8);
  const data = encryptPlaintext(call, key, { ...request, plaintext: created });
  const plain = request.plaintext === 'plaintext' ? { plaintext: created.toString('base64') } : {};
  return { reply: { data: { ...data, ...plain } } };
}
