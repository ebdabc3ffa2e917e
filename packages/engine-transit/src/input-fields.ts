// Request fields shared by the transit operations.
import { type FieldSpec, integerField, textField } from '@lockstep/contract/fields';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { decodeBase64 } from './base64.ts';
import { base64InputLengthMax, keyNameLengthMax } from './limits.ts';

export const keyNameField = textField({
  description: 'Name of the key',
  required: true,
  max: keyNameLengthMax,
});
export const derivationContextField = base64Field(
  textField({
    description: 'Base64-encoded key derivation context; required for derived keys',
    default: '',
    max: base64InputLengthMax,
  }),
);
export const keyVersionField = integerField({
  description: 'Version of the key; 0 is the latest',
  default: 0,
  min: Number.MIN_SAFE_INTEGER,
});
export const associatedDataField = base64Field(
  textField({
    description: 'Base64-encoded data that is authenticated but not encrypted; must match on decryption',
    default: '',
    max: base64InputLengthMax,
  }),
);

/** Defines an input field with no default, so that a missing value can be distinguished from an empty one. */
export function createBase64InputField(description: string): FieldSpec<string | undefined> {
  return base64Field(textField({ description, max: base64InputLengthMax }));
}

/**
 * Declares text that the handler decodes. The decoder ignores line breaks and the unused bits of the last character.
 */
function base64Field<T>(spec: FieldSpec<T>): FieldSpec<T> {
  return withCanonicalForm(spec, (text) => decodeBase64(text)?.toString('base64') ?? text);
}

/** Version selector for exports. `1`, `01` and `v1` are equivalent. */
export const exportVersionField = withCanonicalForm(
  textField({ description: 'Version number or latest; defaults to all versions', default: '' }),
  (text) => text.replace(/^v?0*(?=\d)/, ''),
);
