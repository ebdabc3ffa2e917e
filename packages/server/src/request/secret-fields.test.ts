import { createTokenEngine } from '@lockstep/auth/token/engine';
import { aliasField } from '@lockstep/contract/canonical';
import { createRouteFactory, defineEngine } from '@lockstep/contract/engine';
import { objectField, objectListField, textField } from '@lockstep/contract/fields';
import { isSecretField, secretField } from '@lockstep/contract/secret-fields';
import { createFactCodec } from '@lockstep/contract/wire';
import { expect, it } from 'vitest';
import * as registered from '../engines.ts';

const engines = [...Object.values(registered), createTokenEngine({} as Parameters<typeof createTokenEngine>[0])];
const jwtNames = 'code device_code user_code state nonce client_nonce auth_url provider_config';

it.each([
  ['aws', 'secret_key iam_request_url iam_request_headers iam_request_body pkcs7 identity signature nonce'],
  ['database', 'connection_url API_KEY pem_json service_account_json private_ca root_password_file token_type secrets'],
  ['jwt', jwtNames],
  ['oidc', jwtNames],
  ['kv', 'data'],
  ['pki', 'key pkcs12'],
  ['ssh', 'key otp'],
  ['token', 'id'],
  ['totp', 'key url barcode code'],
  ['transit', 'plaintext input backup key keys random_bytes'],
])('%s declares its secret fields', (kind, names) => {
  const engine = engines.find((one) => one.kind === kind) ?? {};
  expect(names.split(' ').filter((name) => !isSecretField(engine, name))).toEqual([]);
});

it('every text field with the name of a credential is declared secret', () => {
  const undeclared = engines.flatMap(({ kind, routes }) =>
    routes.flatMap(({ path, fields }) =>
      Object.entries(fields)
        .filter(([name, spec]) => spec.type === 'string' && isSecretField({}, name) && spec.isSecret !== true)
        .map(([name]) => `${kind} ${path} ${name}`),
    ),
  );
  expect(undeclared).toEqual([]);
});

it('a declaration covers aliases and nested fields, and no other field', () => {
  const plain = textField({ description: '' });
  const fields = {
    name: plain,
    pin: secretField(plain),
    old_pin: aliasField('pin', secretField(plain)),
    batch: { ...objectField({ description: '' }), itemFields: { item: secretField(plain) } },
    options: { ...objectField({ description: '' }), memberFields: { member: secretField(plain) } },
    cards: objectListField({ description: '', max: 1, item: { number: secretField(plain) } }),
  };
  const route = createRouteFactory<never>();
  const engine = defineEngine({
    kind: 'cards',
    description: '',
    facts: createFactCodec({}),
    secretFields: ['receipt'],
    routes: [route({ operation: 'write', path: 'cards', summary: '', fields, handle: () => ({ reply: {} }) })],
    apply: () => undefined,
  });
  const names = [...Object.keys(fields), 'item', 'member', 'receipt'];
  expect(names.filter((name) => !isSecretField(engine, name))).toEqual(['name', 'batch', 'options']);
});
