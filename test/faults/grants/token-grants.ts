import type { Client, JsonObject } from '@lockstep/client/client';
import { must } from './root.ts';
import type { GrantsByChange, Use } from './use.ts';

/** Path of the secret that is read to test a token's access. */
export const probePath = 'secret/data/probe';
const mayCreate = 'path "auth/token/create" { capabilities = ["update"] }';

/** Grants for tokens, each with its own policy. */
export const tokenGrants: GrantsByChange = {
  'token revoked': async (client, name) => {
    const { token } = await reader(client, name);
    return { use: probedBy(token), take: (by) => must(by, ['write', 'auth/token/revoke', { token }]) };
  },
  'accessor revoked': async (client, name) => {
    const { token, accessor } = await reader(client, name);
    return { use: probedBy(token), take: (by) => must(by, ['write', 'auth/token/revoke-accessor', { accessor }]) };
  },
  'parent revoked': async (client, name) => {
    const parent = await reader(client, name);
    const { token } = await makeToken(client, { policies: [name] }, parent.token);
    return { use: probedBy(token), take: (by) => must(by, ['write', 'auth/token/revoke', { token: parent.token }]) };
  },
  'policy tightened': async (client, name) => {
    const { token } = await reader(client, name);
    return { use: probedBy(token), take: (by) => must(by, ['write', policyPath(name), { policy: mayCreate }]) };
  },
  'policy deleted': async (client, name) => {
    const { token } = await reader(client, name);
    return { use: probedBy(token), take: (by) => must(by, ['delete', policyPath(name)]) };
  },
};

export function probedBy(token: string): Use {
  return { operation: 'read', path: probePath, token, refusals: ['denied'] };
}

export async function writePolicy(client: Client, name: string): Promise<void> {
  const policy = `path "${probePath}" { capabilities = ["read"] }\n${mayCreate}`;
  await must(client, ['write', policyPath(name), { policy }]);
}

function policyPath(name: string): string {
  return `sys/policies/acl/${name}`;
}

interface Made {
  readonly token: string;
  readonly accessor: string;
}

async function reader(client: Client, name: string): Promise<Made> {
  await writePolicy(client, name);
  return await makeToken(client, { policies: [name] });
}

async function makeToken(client: Client, fields: JsonObject, creator?: string): Promise<Made> {
  const { auth = {} } = await must(client, ['write', 'auth/token/create', { ...fields, ttl: '1h' }], creator);
  const { client_token: token, accessor } = auth;
  if (typeof token !== 'string' || typeof accessor !== 'string') throw new Error('auth/token/create returned no token');
  return { token, accessor };
}
