// START HERE: one row for each route. Programs log in by a token that an issuer has signed, people by their browser (OpenID Connect).
import { type Call, defineEngine, type Engine, type Route, routesOf } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { listNames, pageFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { tokenLengthMax } from '../signed-token/limits.ts';
import { apply } from './apply.ts';
import { makeAuthUrl } from './auth-url.ts';
import { endFlow } from './callback.ts';
import { configFields, readConfig, writeConfig } from './config.ts';
import { type JwtFact, jwtFacts } from './facts.generated.ts';
import { renewLogin } from './grant.ts';
import { addressLengthMax, nameLengthMax } from './limits.ts';
import { logIn } from './log-in.ts';
import { forgetAgreed, pollFlow } from './poll.ts';
import { roleFields } from './role-fields.ts';
import { roleReply, roles, writeRole } from './write-role.ts';

const route = routesOf<JwtFact>();
const named = { name: roleNameField };
const role = textField({ description: "Which role to log in to; the mount's default unless given", default: '' });
const clientNonce = textField({ description: 'Known to the client alone', default: '', max: nameLengthMax });
// What is longer is refused as any other token that isn't good.
const jwtField = textField({ description: 'The token', default: '', max: 2 * tokenLengthMax });
const authUrlFields = {
  role,
  redirect_uri: textField({ description: 'Where the browser ends', default: '', max: addressLengthMax }),
  client_nonce: clientNonce,
};
const callbackFields = {
  state: textField({ description: 'As it was in auth_url', default: '' }),
  code: textField({ description: "The provider's", default: '' }),
  client_nonce: clientNonce,
  error: textField({ description: 'Instead of a code', default: '' }),
  error_description: textField({ description: 'Not looked at: anybody may have written it', default: '' }),
  confirmation: textField({ description: 'That the user has agreed, from the page that asks him', default: '' }),
  iss: textField({ description: 'Who sends it; the token says so too', default: '' }),
};

// biome-ignore format: a table, one row for each route
const routes: readonly Route<JwtFact>[] = [
  route({ operation: 'write', path: 'config', summary: 'whom to trust', fields: configFields, handle: writeConfig }),
  route({ operation: 'read', path: 'config', summary: 'read that', fields: {}, handle: readConfig }),
  route({ operation: 'list', path: 'role', summary: 'names of the roles', fields: pageFields, handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }) }),
  route({ operation: 'write', path: 'role/:name', summary: 'make or change a role', fields: roleFields, exists: (call, { name }) => roles.find(call.state, name) !== undefined, handle: writeRole }),
  route({ operation: 'read', path: 'role/:name', summary: 'read a role', fields: named, handle: (call, { name }) => ({ reply: { data: roleReply(roles.require(call.state, name).role) } }) }),
  route({ operation: 'delete', path: 'role/:name', summary: 'delete a role', fields: named, handle: (call, { name }) => ({ facts: roles.find(call.state, name) === undefined ? [] : [{ type: 'roleDeleted', name }], reply: {} }) }),
  route({ operation: 'write', path: 'login', summary: 'log in by a token', fields: { role, jwt: jwtField }, isPublic: true, handle: logIn }),
  route({ operation: 'write', path: 'oidc/auth_url', summary: 'begin a login by browser', fields: authUrlFields, isPublic: true, handle: makeAuthUrl }),
  route({ operation: 'read', path: 'oidc/callback', summary: 'end it', fields: callbackFields, isPublic: true, handle: endFlow }),
  route({ operation: 'write', path: 'oidc/callback', summary: 'the same', fields: callbackFields, isPublic: true, handle: endFlow }),
  route({ operation: 'write', path: 'oidc/poll', summary: 'ask whether the user has agreed elsewhere', fields: { state: callbackFields.state, client_nonce: clientNonce }, isPublic: true, handle: pollFlow }),
];

const common = {
  class: 'auth',
  facts: jwtFacts,
  routes,
  apply,
  renew: renewLogin,
  due: async (_call: Call, key: string) => forgetAgreed(key),
} as const;
export const jwt: Engine = defineEngine<JwtFact>({ ...common, kind: 'jwt', description: 'logins by signed tokens' });
/** The same under the other name that Vault has for it. */
export const oidc: Engine = defineEngine<JwtFact>({ ...common, kind: 'oidc', description: 'logins by browser' });
