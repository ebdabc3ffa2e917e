// START HERE: who holds a certificate logs in with it, by the TLS handshake. One row for each route.
import { defineEngine, type Engine, routesOf } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { listNames, pageFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { apply } from './apply.ts';
import { crlRoutes, refreshCrl } from './crls.ts';
import { type CertFact, certFacts } from './facts.generated.ts';
import { logIn, renewLogin } from './log-in.ts';
import { configRoutes } from './settings.ts';
import { trusted, trustedFields, trustedReply, writeTrusted } from './trusted.ts';

const route = routesOf<CertFact>();
const named = { name: roleNameField };

export const cert: Engine = defineEngine<CertFact>({
  class: 'auth',
  kind: 'cert',
  description: 'who holds a certificate logs in with it',
  facts: certFacts,
  routes: [
    ...configRoutes,
    ...crlRoutes,
    route({
      operation: 'list',
      path: 'certs',
      summary: 'List the roles',
      fields: pageFields,
      handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }),
    }),
    route({
      operation: 'write',
      path: 'certs/:name',
      summary: 'Trust an authority, or one certificate',
      fields: trustedFields,
      handle: writeTrusted,
    }),
    route({
      operation: 'read',
      path: 'certs/:name',
      summary: 'Show a role',
      fields: named,
      handle: (call, fields) => ({ reply: { data: trustedReply(trusted.require(call.state, fields.name).role) } }),
    }),
    route({
      operation: 'delete',
      path: 'certs/:name',
      summary: 'Trust it no more',
      fields: named,
      handle: (_call, fields) => ({ facts: [{ type: 'certificateDeleted', name: fields.name }], reply: {} }),
    }),
    route({
      operation: 'write',
      path: 'login',
      summary: 'Log in with the certificate of the connection',
      fields: { name: textField({ description: 'The role; without it, the first that fits', default: '' }) },
      isPublic: true,
      handle: logIn,
    }),
  ],
  apply,
  renew: renewLogin,
  due: refreshCrl,
  externalSystem: () => 'crl-distribution-points',
});
