// START HERE: one row for each route. Pods log in with the token of their service account.
import { defineEngine, type Engine, type Route, routesOf } from '@lockstep/contract/engine';
import { textField } from '@lockstep/contract/fields';
import { listNames, pageFields } from '../roles/list-names.ts';
import { roleNameField, rolePrefix } from '../roles/role-name.ts';
import { tokenLengthMax } from '../signed-token/limits.ts';
import { apply } from './apply.ts';
import { configFields, readConfig, writeConfig } from './cluster.ts';
import { type KubernetesFact, kubernetesFacts } from './facts.generated.ts';
import { logIn, renewLogin } from './log-in.ts';
import { roleFields, roleReply, roles, writeRole } from './write-role.ts';

const route = routesOf<KubernetesFact>();
const named = { name: roleNameField };
const loginFields = {
  role: textField({ description: 'Which role to log in to', default: '' }),
  // What is longer is refused as any other token that isn't good.
  jwt: textField({ description: "The service account's token", default: '', max: 2 * tokenLengthMax }),
};

// biome-ignore format: a table, one row for each route
const routes: readonly Route<KubernetesFact>[] = [
  route({ operation: 'write', path: 'config', summary: 'how to reach the cluster; a node in one of its pods knows by itself', fields: configFields, handle: writeConfig }),
  route({ operation: 'read', path: 'config', summary: 'read that', fields: {}, handle: readConfig }),
  route({ operation: 'list', path: 'role', summary: 'names of the roles', fields: pageFields, handle: async (call, page) => ({ reply: { data: { keys: await listNames(call, rolePrefix, page) } } }) }),
  route({ operation: 'write', path: 'role/:name', summary: 'make or change a role', fields: roleFields, exists: (call, { name }) => roles.find(call.state, name) !== undefined, handle: writeRole }),
  route({ operation: 'read', path: 'role/:name', summary: 'read a role', fields: named, handle: (call, { name }) => ({ reply: { data: roleReply(roles.require(call.state, name).role) } }) }),
  route({ operation: 'delete', path: 'role/:name', summary: 'delete a role', fields: named, handle: (call, { name }) => ({ facts: roles.find(call.state, name) === undefined ? [] : [{ type: 'roleDeleted', name }], reply: {} }) }),
  route({ operation: 'write', path: 'login', summary: 'log in', fields: loginFields, isPublic: true, handle: logIn }),
];

export const kubernetes: Engine = defineEngine<KubernetesFact>({
  class: 'auth',
  kind: 'kubernetes',
  description: "logins of Kubernetes' service accounts",
  facts: kubernetesFacts,
  routes,
  apply,
  renew: renewLogin,
});
