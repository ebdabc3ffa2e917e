// Fields that several operations on data have.
import { type FieldSpec, integerField, textField } from '@lockstep/contract/fields';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { inputLengthMax, nameLengthMax } from './limits.ts';

export const nameField: FieldSpec<string> = textField({
  description: 'Name of the key',
  required: true,
  max: nameLengthMax,
});
export const contextField: FieldSpec<string> = textField({
  description: 'Base64; of a derived key, what the key for this request is derived by',
  default: '',
  max: inputLengthMax,
});
export const keyVersionField: FieldSpec<number> = integerField({
  description: 'Version of the key; 0 is the latest',
  default: 0,
  min: Number.MIN_SAFE_INTEGER,
});
export const associatedDataField: FieldSpec<string> = textField({
  description: 'Base64; is not encrypted, and must be the same to decrypt',
  default: '',
  max: inputLengthMax,
});

/** Undefined where it isn't given, since an empty one is an input too. */
export function inputField(description: string): FieldSpec<string | undefined> {
  return textField({ description, max: inputLengthMax });
}

/** `1`, `01` and `v1` name the same version. */
export const exportVersionField: FieldSpec<string> = withCanonicalForm(
  textField({ description: 'A number or latest; all unless given', default: '' }),
  (text) => text.replace(/^v?0*(?=\d)/, ''),
);
