// Request fields of a JWT login, and of the steps of an OIDC login.
import { trimmedField } from '@lockstep/contract/canonical';
import { textField } from '@lockstep/contract/fields';
import { secretField } from '@lockstep/contract/secret-fields';
import { parsedTokenLengthMax } from '../signed-token/limits.ts';
import { nameLengthMax, urlLengthMax } from './limits.ts';

export const roleField = textField({ description: "Role name; defaults to the mount's default_role", default: '' });

export const clientNonce = secretField(
  textField({
    description: 'Secret nonce that binds the login to the client that started it',
    default: '',
    max: nameLengthMax,
  }),
);

// This field accepts more than the maximum JWT length, so that an oversized token reaches the JWT parser and gets the
// parser's error message.
export const jwtField = secretField(
  trimmedField(textField({ description: 'Signed JWT', default: '', max: 2 * parsedTokenLengthMax })),
);

export const authUrlFields = {
  role: roleField,
  redirect_uri: textField({
    description: 'URI to which the provider redirects the browser',
    default: '',
    max: urlLengthMax,
  }),
  client_nonce: clientNonce,
};

export const callbackFields = {
  state: secretField(textField({ description: 'OAuth state from auth_url', default: '' })),
  code: secretField(textField({ description: 'Authorization code from the provider', default: '' })),
  client_nonce: clientNonce,
  error: textField({ description: 'OAuth error code from the provider', default: '' }),
  error_description: textField({ description: 'Ignored, because it is unauthenticated', default: '' }),
  confirmation: textField({ description: 'Confirmation value from the login confirmation page', default: '' }),
  iss: textField({
    description: "Issuer of the response (RFC 9207); if given, it must be the mount's provider",
    default: '',
  }),
};
