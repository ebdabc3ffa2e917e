import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldValues,
  listField,
  refuseNull,
  textField,
} from '@lockstep/contract/fields';
import { offerChoicesFrom } from '@lockstep/contract/form-hints';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import type { JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import { secretField } from '@lockstep/contract/secret-fields';
import { type IdentityFact, type OidcClient, oidcClientCodec } from '../facts.generated.ts';
import { nameLengthMax } from '../limits.ts';
import { readOidcConfig } from '../oidc/config.ts';
import { listRoles } from '../oidc/role-routes.ts';
import { defaultKeyName, ensureCurrentAndNextKeyVersions, findSigningKey } from '../oidc/signing-keys.ts';
import { referencesPerResourceMax, resourceNameLengthMax } from './limits.ts';
import { findAssignment, findClient, findClientById, listClients } from './records.ts';
import { isValidRedirectUri } from './redirect-uri.ts';
import { createNameField, createReadAndDeleteRoutes, normalizeList, requireStorable } from './resource-routes.ts';
import { unknownTtl } from '@lockstep/contract/inventory';
import { clientPrefix } from './keys.ts';

/** Minimum length of a client secret that an operator chooses. No lockout limits guesses. */
const clientSecretLengthMin = 32;
/**
 * Maximum `refresh_token_ttl`. A refresh does not consult the auth method, so every user must log in again eventually.
 */
const refreshTtlSecondsMax = 90 * 86_400;

const route = createRouteFactory<IdentityFact>();
const daySeconds = 86_400;

const fields = {
  name: createNameField('client'),
  redirect_uris: listField({
    description:
      'URIs to which users return after a login. They must match exactly, except for the port of a loopback URI',
    max: referencesPerResourceMax,
  }),
  assignments: listField({
    description: 'Assignments that list who may log in; allow_all admits every entity',
    max: referencesPerResourceMax,
    elementMax: resourceNameLengthMax,
  }),
  key: textField({
    description: 'Name of the signing key; defaults to default',
    max: nameLengthMax,
    creationDefault: { value: defaultKeyName },
    immutable: 'always',
  }),
  client_type: textField({
    description: 'A public client has no secret, and must use PKCE; defaults to confidential',
    oneOf: ['confidential', 'public'],
    refusesEmpty: true,
    creationDefault: { value: 'confidential' },
    immutable: 'always',
  }),
  id_token_ttl: durationField({
    description: 'Lifetime of an ID token; defaults to 24h',
    creationDefault: { value: daySeconds },
  }),
  access_token_ttl: durationField({
    description: 'Lifetime of an access token; defaults to 24h',
    creationDefault: { value: daySeconds },
  }),
  refresh_token_ttl: refuseNull(
    durationField({
      description:
        'Time from a login until its refresh tokens expire, at most 2160h. With 0, the default, none are issued',
    }),
  ),
  authorization_code: booleanField({
    description: 'Allow logins and refreshes; defaults to true',
    creationDefault: { value: true },
  }),
  client_id: refuseNull(
    textField({
      description: 'Client ID; generated if omitted. Choosing it requires sudo',
      max: resourceNameLengthMax,
      creationDefault: { isGenerated: true },
      immutable: 'always',
    }),
  ),
  client_secret: refuseNull(
    secretField(
      textField({
        description: `Secret of a confidential client; generated if omitted. Choosing it requires sudo and ${clientSecretLengthMin} characters`,
        max: nameLengthMax,
        creationDefault: { isGenerated: true },
      }),
    ),
  ),
};
type ClientInput = FieldValues<typeof fields>;

async function writeClient(call: Call, input: ClientInput): Promise<Decision<IdentityFact>> {
  requireStorable(call, 'client', input.name);
  const before = findClient(call.state, input.name) ?? (await createClient(call, input));
  requireUnchanged(before, input);
  const client: OidcClient = {
    ...before,
    clientSecret: input.client_secret ? parseClientSecret(call, before, input.client_secret) : before.clientSecret,
    redirectUris: normalizeList(input.redirect_uris ?? before.redirectUris),
    assignments: normalizeList(input.assignments ?? before.assignments),
    idTokenTtlSeconds: input.id_token_ttl ?? before.idTokenTtlSeconds,
    accessTokenTtlSeconds: input.access_token_ttl ?? before.accessTokenTtlSeconds,
    refreshTokenTtlSeconds: input.refresh_token_ttl ?? before.refreshTokenTtlSeconds,
    isDisabled: !(input.authorization_code ?? !before.isDisabled),
  };
  validateClient(call, client);
  const key = findSigningKey(call, client.key);
  if (key === undefined)
    throw new LockstepError('invalid-input', `key "${client.key}" does not exist`, { field: 'key' });
  if (client.idTokenTtlSeconds > key.verificationSeconds)
    throw new LockstepError(
      'invalid-input',
      "a client's id_token_ttl cannot be greater than the verification_ttl of the key it references",
      { field: 'id_token_ttl' },
    );
  const facts: IdentityFact[] = [{ type: 'oidcClientStored', ...client }];
  if (key.versions.length === 0)
    facts.push({ type: 'oidcKeyStored', ...(await ensureCurrentAndNextKeyVersions(call, key)) });
  // The default issuer is derived from a node's address, and must not change when nodes join or leave.
  const config = readOidcConfig(call);
  if (config.defaultIssuer === '')
    facts.push({ type: 'oidcConfigStored', ...config, defaultIssuer: call.cluster.address() });
  const warnings = listWarnings(client);
  return { facts, reply: warnings.length === 0 ? {} : { warnings } };
}

/** Vault accepts a client without assignments, so a refusal would stop an import. */
function listWarnings({ assignments }: OidcClient): readonly string[] {
  if (assignments.length > 0) return [];
  return ['The client has no assignments, so nobody can log in; name one, or allow_all for every entity.'];
}

async function createClient(call: Call, input: ClientInput): Promise<OidcClient> {
  if (input.client_id) await requireAvailableClientId(call, input.client_id);
  const isPublic = input.client_type === 'public';
  return {
    ...oidcClientCodec.initial,
    name: input.name,
    uid: generateAlphanumeric(call.random, 16),
    // Vault's formats, which secret scanners recognize.
    clientId: input.client_id || generateAlphanumeric(call.random, 32),
    clientSecret: Secret.fromText(isPublic ? '' : `hvo_secret_${generateAlphanumeric(call.random, 64)}`),
    isPublic,
    key: input.key ?? defaultKeyName,
    idTokenTtlSeconds: daySeconds,
    accessTokenTtlSeconds: daySeconds,
  };
}

/** The client ID is the audience of the ID tokens, and selects the providers and keys that the client may use. */
async function requireAvailableClientId(call: Call, clientId: string): Promise<void> {
  requireSudo(call, 'client_id');
  if (!/^[\w.-]+$/.test(clientId)) throw fieldError('client_id', 'must be ascii letters, digits, "_", "-" and "."');
  if (findClientById(call.state, clientId) !== undefined) throw fieldError('client_id', 'belongs to another client');
  if ((await listRoles(call)).some((role) => role.clientId === clientId))
    throw fieldError('client_id', 'is the audience of an identity token role');
}

function requireSudo(call: Call, field: string): void {
  if (call.caller?.hasSudo !== true)
    throw new LockstepError('denied', `permission denied: choosing ${field} requires the sudo capability; omit it`);
}

function requireUnchanged(client: OidcClient, input: ClientInput): void {
  const { key, client_type, client_id } = formatClient(client);
  const changes = [
    ['key', key, input.key],
    ['client_type', client_type, input.client_type],
    ['client_id', client_id, input.client_id || undefined],
  ] as const;
  for (const [field, stored, given] of changes)
    if (given !== undefined && given !== stored) throw fieldError(field, 'modification is not allowed');
}

/** Without sudo, a caller that may write a client but not read it must not come to know its secret. */
function parseClientSecret(call: Call, { isPublic, clientSecret }: OidcClient, text: string): Secret {
  if (clientSecret.equals(Secret.fromText(text))) return clientSecret;
  requireSudo(call, 'client_secret');
  if (isPublic) throw fieldError('client_secret', 'cannot be set for a public client');
  if (text.length < clientSecretLengthMin || !/^[\w.~-]+$/.test(text))
    throw fieldError('client_secret', `must be at least ${clientSecretLengthMin} ascii letters, digits or "_.~-"`);
  return Secret.fromText(text);
}

function validateClient(call: Call, client: OidcClient): void {
  const uri = client.redirectUris.find((one) => !isValidRedirectUri(one));
  if (uri !== undefined)
    throw fieldError(
      'redirect_uris',
      `contains "${uri}"; use https, a native application's own scheme, or http with 127.0.0.1, [::1] or localhost, and no fragment`,
    );
  const missing = client.assignments.find((name) => findAssignment(call.state, name) === undefined);
  if (missing !== undefined)
    throw new LockstepError('invalid-input', `assignment "${missing}" does not exist`, { field: 'assignments' });
  if (client.refreshTokenTtlSeconds > refreshTtlSecondsMax)
    throw fieldError('refresh_token_ttl', `must be at most ${refreshTtlSecondsMax / 3600}h`);
}

/** Describes a client without its secret. */
function formatClient(client: OidcClient): JsonObject {
  return {
    access_token_ttl: client.accessTokenTtlSeconds,
    assignments: client.assignments,
    authorization_code: !client.isDisabled,
    client_credentials: false,
    client_id: client.clientId,
    client_type: client.isPublic ? 'public' : 'confidential',
    id_token_ttl: client.idTokenTtlSeconds,
    key: client.key,
    redirect_uris: client.redirectUris,
    refresh_token_ttl: client.refreshTokenTtlSeconds,
  };
}

export const clientRoutes: readonly Route<IdentityFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'oidc/client/:name',
    summary: 'Create or update an application that logs users in through an OIDC provider',
    fields,
    form: {
      noun: 'client',
      update: 'merge',
      common: ['redirect_uris', 'assignments', 'id_token_ttl', 'refresh_token_ttl'],
      properties: { assignments: offerChoicesFrom('oidc/assignment'), key: offerChoicesFrom('oidc/key') },
    },
    exists: (call, { name }) => findClient(call.state, name) !== undefined,
    handle: writeClient,
  }),
  ...createReadAndDeleteRoutes({
    kind: 'client',
    exposes: {
      kind: 'secret',
      field: 'name',
      prefix: clientPrefix,
      findTtlSeconds: (state, name) => (findClient(state, name)?.isPublic === false ? unknownTtl : undefined),
    },
    format: ({ state }, name) => {
      const client = findClient(state, name);
      if (client === undefined || client.isPublic) return client && formatClient(client);
      return { ...formatClient(client), client_secret: client.clientSecret.revealText() };
    },
  }),
  route.harmless({
    operation: 'list',
    path: 'oidc/client',
    summary: 'List OIDC clients',
    fields: {},
    handle: (call) => {
      const clients = listClients(call.state);
      const info = Object.fromEntries(clients.map((client) => [client.name, formatClient(client)]));
      return { reply: { data: { keys: clients.map(({ name }) => name), key_info: info } } };
    },
  }),
];
