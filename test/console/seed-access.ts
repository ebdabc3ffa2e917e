import { asObject, asString } from '@lockstep/console/api/fields';
import type { JsonFields, TestNode } from '../support/cluster/test-node.ts';

type Caller = 'grace' | 'linus' | 'web-1' | 'web-2';

export interface SeededAccess {
  /** The tokens of two people, and of the workload `payments` on two hosts. */
  readonly tokens: Record<Caller, string>;
}

const policies = {
  payments: `path "secret/data/payments/*" { capabilities = ["read"] }
path "secret/data/archive/*" { capabilities = ["read"] }
path "database/creds/app" { capabilities = ["read"] }
`,
  finance: `path "secret/data/payments/*" { capabilities = ["create", "read", "update"] }
path "auth/approle/role/reports/secret-id" { capabilities = ["update"] }
`,
  hosts: 'path "spiffe/role/payments/mintjwt" { capabilities = ["update"] }',
};

/**
 * Creates people in nested groups and a workload on two hosts, and lets them use `secret/payments/stripe`.
 * Grace writes its second version, which only `web-1` reads. The mount `secret` must exist.
 */
export async function seedAccess(node: TestNode): Promise<SeededAccess> {
  const write = (path: string, body: JsonFields): Promise<JsonFields> => node.data('POST', path, body);
  const send = async (token: string, path: string, body?: JsonFields): Promise<JsonFields> => {
    const response = await node.call(body === undefined ? 'GET' : 'POST', path, { token, body });
    if (response.status !== 200) throw new Error(`${path} returned ${response.status}: ${response.text}`);
    return asObject(response.body['auth'] ?? response.body['data']);
  };
  const enroll = async (name: Caller, tokenPolicies = ''): Promise<{ readonly id: string; readonly token: string }> => {
    await write(`auth/corp/users/${name}`, { password: 'made-up', token_policies: tokenPolicies });
    const auth = await send('', `auth/corp/login/${name}`, { password: 'made-up' });
    const id = asString(auth['entity_id']);
    await write(`identity/entity/id/${id}`, { name });
    return { id, token: asString(auth['client_token']) };
  };
  const startWorkload = async (host: Caller): Promise<string> => {
    const svid = await send((await enroll(host, 'hosts')).token, 'spiffe/role/payments/mintjwt', {
      audience: 'lockstep',
    });
    return asString((await send('', 'auth/spiffe/login', { jwt: svid['token'] }))['client_token']);
  };
  for (const [name, policy] of Object.entries(policies)) await write(`sys/policies/acl/${name}`, { policy });
  for (const [path, type] of Object.entries({ corp: 'userpass', approle: 'approle', spiffe: 'spiffe' }))
    await write(`sys/auth/${path}`, { type });
  await write('sys/mounts/spiffe', { type: 'spiffe' });
  await write('spiffe/config', { trust_domain: 'example.org' });
  await write('spiffe/role/payments', { template: '/payments', ttl: '1h' });
  await write('auth/spiffe/config', {
    trust_domain: 'example.org',
    profile: 'local',
    mount: 'spiffe',
    audience: 'lockstep',
  });
  await write('auth/spiffe/role/payments', { workload_id_patterns: 'payments', token_policies: 'payments' });
  await write('auth/approle/role/reports', { token_policies: 'paymnets' });
  const grace = await enroll('grace');
  const linus = await enroll('linus');
  const team = await write('identity/group', { name: 'treasury', member_entity_ids: [grace.id] });
  await write('identity/group', {
    name: 'accounting',
    policies: ['finance'],
    member_entity_ids: [linus.id],
    member_group_ids: [team['id']],
  });
  const tokens = {
    grace: grace.token,
    linus: linus.token,
    'web-1': await startWorkload('web-1'),
    'web-2': await startWorkload('web-2'),
  };
  const secret = 'secret/data/payments/stripe';
  await send(tokens.linus, secret, { data: { key: 'made-up-1' } });
  for (const host of ['web-1', 'web-2'] as const) await send(tokens[host], secret);
  await send(tokens.grace, secret, { data: { key: 'made-up-2' } });
  await send(tokens['web-1'], secret);
  await send(tokens.grace, 'auth/approle/role/reports/secret-id', {});
  await write('secret/data/archive/fax', { data: { key: 'made-up' } });
  await write('secret/metadata/archive/fax', { rotation_period: '168h' });
  return { tokens };
}
