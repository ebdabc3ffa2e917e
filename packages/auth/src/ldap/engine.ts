// START HERE: people log in by a directory that knows them (LDAP, RFC 4511). One row for each route; policies.ts has the rest.
import { defineEngine, type Engine, routesOf, unchanged } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { failuresPrefix } from '../lockout/failures.ts';
import { apply } from './apply.ts';
import { readConfig, writeConfig } from './config.ts';
import { configFields } from './config-fields.ts';
import { type LdapFact, ldapFacts } from './facts.generated.ts';
import { textMax } from './limits.ts';
import { logIn, renewLogin } from './log-in.ts';
import { loginName, policyRoutes } from './policies.ts';

const route = routesOf<LdapFact>();

export const ldap: Engine = defineEngine<LdapFact>({
  class: 'auth',
  kind: 'ldap',
  description: 'people log in by a directory that knows them',
  facts: ldapFacts,
  routes: [
    route({
      operation: 'write',
      path: 'config',
      summary: 'Say which directory, and how it is asked',
      fields: configFields,
      handle: writeConfig,
    }),
    route({ operation: 'read', path: 'config', summary: 'Show that', fields: {}, handle: readConfig }),
    ...policyRoutes,
    route({
      operation: 'write',
      path: 'login/:username',
      summary: 'Log in',
      fields: { username: loginName, password: textField({ description: 'The password', default: '', max: textMax }) },
      isPublic: true,
      handle: logIn,
    }),
  ],
  apply,
  renew: renewLogin,
  /** Wrong passwords count no longer. */
  due: async (call, key) =>
    await Promise.resolve({
      facts: [{ type: 'failuresReset', name: key.slice(failuresPrefix.length) }],
      expects: [unchanged(call.state, key)],
      reply: {},
    }),
});
