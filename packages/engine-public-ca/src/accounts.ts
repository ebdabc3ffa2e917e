// The routes of ACME accounts. The first order registers an account, so a write never waits for the CA.
import { trimmedField } from '@lockstep/contract/canonical';
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, integerField, refuseNulls, textField } from '@lockstep/contract/fields';
import { listPageFields } from '@lockstep/contract/list-page';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { caBundleLengthMax, checkTlsCertificates } from '@lockstep/x509/untrusted-key';
import { isHttpsUrl } from './acme/responses.ts';
import { type Account, accountCodec, type PubliccaFact } from './facts.generated.ts';
import { accountPrefix, rolePrefix } from './keys.ts';
import { urlLengthMax } from './limits.ts';
import { createNameField, listNames } from './names.ts';
import { defaultKeyType, generatePrivateKey } from './private-keys.ts';
import { findAccount, findRole } from './records.ts';

/** Let's Encrypt's limit on the certificates for one set of names in a week. */
const duplicateLimitDefault = 5;
const duplicateLimitMax = 100;

const named = { name: createNameField('account') };

const accountFields = {
  ...named,
  ...refuseNulls({
    directory_url: textField({
      description: "URL of the CA's ACME directory",
      max: urlLengthMax,
      immutable: 'always',
    }),
    agree_to_terms: booleanField({ description: "Agree to the CA's terms of service; must be true" }),
    email: textField({ description: 'Address at which the CA can reach you', max: 254 }),
    eab_key_id: textField({ description: 'Key ID of an external account binding', max: 256 }),
    eab_hmac_key: secretField(
      trimmedField(textField({ description: 'Key of the external account binding, in base64url', max: 1_024 })),
    ),
    ca_certificate: textField({
      description: "PEM certificates that verify the CA's API, instead of the default trust anchors",
      max: caBundleLengthMax,
      display: 'multiline',
    }),
    duplicate_limit: integerField({
      description: 'Maximum certificates for the same names in a week, besides regular renewals',
      min: 2,
      max: duplicateLimitMax,
      creationDefault: { value: duplicateLimitDefault },
    }),
  }),
};

const route = createRouteFactory<PubliccaFact>();

export const accountRoutes: readonly Route<PubliccaFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'accounts',
    summary: 'List ACME accounts',
    fields: listPageFields,
    handle: listNames(accountPrefix),
  }),
  route.reviewed({
    operation: 'write',
    path: 'accounts/:name',
    summary: 'Create or update an ACME account',
    fields: accountFields,
    rejectsUnknownFields: true,
    form: { noun: 'account', update: 'merge', common: ['directory_url', 'agree_to_terms', 'email'] },
    exists: (call, { name }) => findAccount(call.state, name) !== undefined,
    storedSecrets: ({ state }, { name, eab_hmac_key: key = '' }) => ({
      eab_hmac_key: () =>
        findAccount(state, name)?.eabHmacKey.equals(new Secret(Buffer.from(key, 'base64url'))) === true,
    }),
    handle: writeAccount,
  }),
  route.harmless({
    operation: 'read',
    path: 'accounts/:name',
    summary: 'Read an ACME account, without its keys',
    fields: named,
    handle: readAccount,
  }),
  route.reviewed({
    operation: 'delete',
    path: 'accounts/:name',
    summary: 'Delete an ACME account and its key',
    fields: named,
    handle: deleteAccount,
  }),
];

async function writeAccount(call: Call, fields: FieldValues<typeof accountFields>): Promise<Decision<PubliccaFact>> {
  const before = findAccount(call.state, fields.name);
  const directoryUrl = fields.directory_url ?? before?.directoryUrl ?? '';
  if (!isHttpsUrl(directoryUrl))
    throw fieldError('directory_url', 'must be a URL such as https://ca.example.com/directory, without credentials');
  if (before !== undefined && directoryUrl !== before.directoryUrl)
    throw fieldError('directory_url', 'cannot be changed; create another account, and name it in the roles');
  if (!(fields.agree_to_terms ?? before !== undefined))
    throw fieldError('agree_to_terms', "must be true; read the CA's terms of service first");
  if (fields.email && !/^[^\s@,?]+@[^\s@,?]+$/.test(fields.email))
    throw fieldError('email', 'must be one address, such as ops@example.com');
  const stored = before ?? { ...accountCodec.initial, duplicateLimit: duplicateLimitDefault };
  const account: Account = {
    ...stored,
    ...parseBinding(fields, stored),
    name: fields.name,
    directoryUrl,
    caCertificate: checkTlsCertificates(fields.ca_certificate ?? stored.caCertificate, 'ca_certificate'),
    email: fields.email ?? stored.email,
    duplicateLimit: fields.duplicate_limit ?? stored.duplicateLimit,
    pkcs8: (before ?? (await generatePrivateKey(call, defaultKeyType))).pkcs8,
  };
  return { facts: [{ type: 'accountWritten', ...account }], reply: {} };
}

function parseBinding(
  { eab_key_id: id, eab_hmac_key: key }: FieldValues<typeof accountFields>,
  stored: Account,
): Pick<Account, 'eabKeyId' | 'eabHmacKey'> {
  const eabKeyId = id ?? stored.eabKeyId;
  if (eabKeyId === stored.eabKeyId && key === undefined) return stored;
  if (eabKeyId === '' && key) throw fieldError('eab_key_id', 'is required with eab_hmac_key');
  if (eabKeyId !== '' && !/^[\w+/-]{2,}={0,2}$/.test(key ?? ''))
    throw fieldError('eab_hmac_key', 'is required with eab_key_id, and must be in base64url');
  return { eabKeyId, eabHmacKey: new Secret(Buffer.from(key ?? '', 'base64url')) };
}

function readAccount(call: Call, { name }: FieldValues<typeof named>): Decision<PubliccaFact> {
  const account = findAccount(call.state, name);
  if (account === undefined) throw new LockstepError('not-found', '');
  const data = {
    directory_url: account.directoryUrl,
    agree_to_terms: true,
    email: account.email,
    eab_key_id: account.eabKeyId,
    eab_hmac_key_set: account.eabKeyId !== '',
    ca_certificate: account.caCertificate,
    duplicate_limit: account.duplicateLimit,
    account_url: account.url,
  };
  return { reply: { data } };
}

async function deleteAccount(call: Call, { name }: FieldValues<typeof named>): Promise<Decision<PubliccaFact>> {
  if (findAccount(call.state, name) === undefined) return { reply: {} };
  for await (const key of scanKeys(call.state, rolePrefix)) {
    const role = findRole(call.state, key.slice(rolePrefix.length));
    if (role?.account === name)
      throw new LockstepError(
        'failed-precondition',
        `role "${role.name}" uses the account "${name}"; change or delete the role first`,
      );
  }
  return { facts: [{ type: 'accountDeleted', name }], reply: {} };
}
