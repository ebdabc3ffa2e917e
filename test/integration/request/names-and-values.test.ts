import { openClient } from '@lockstep/client/grpc-client';
import { openHttpClient } from '@lockstep/client/http-client';
import { type JsonObject, parseExactJson } from '@lockstep/contract/json';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';

let node: TestNode;
const numbers = '{"a":1.10,"b":[18446744073709551615,-0,1E3],"c":{"rawJSON":"1"},"€":0.10000000000000000001}';
const secret = parseExactJson(numbers) as JsonObject;
const readText = async (path: string): Promise<string> => (await node.call('GET', path)).text;

/** Writes as root, and returns the named part of the response. */
async function write(path: string, body: JsonObject, part = 'data'): Promise<{ readonly [name: string]: string }> {
  const response = await node.call('POST', path, { body });
  expect(response.body['errors'], path).toBeUndefined();
  return response.body[part] as { readonly [name: string]: string };
}

async function createToken(name: string, policy: string): Promise<string> {
  await write(`sys/policies/acl/${name}`, { policy });
  return String((await write('auth/token/create', { policies: [name] }, 'auth'))['client_token']);
}

beforeAll(async () => {
  node = await startTestNode();
  for (const type of ['kv-v1', 'kv-v2', 'ssh']) await write(`sys/mounts/${type}`, { type });
});
afterAll(async () => await node?.close());

it.each([
  ['kv-v1/n', secret],
  ['cubbyhole/n', secret],
  ['kv-v2/data/n', { data: secret, options: { cas: JSON.rawJSON('0.0') } }],
])('%s returns numbers as they were written, also when wrapped', async (path, body) => {
  await write(path, body);
  expect(await readText(path)).toContain(numbers);
  const wrapped = await node.call('GET', path, { headers: { 'x-vault-wrap-ttl': '1h' } });
  const { token } = await write(
    'sys/wrapping/rewrap',
    { token: (wrapped.body['wrap_info'] as JsonObject)['token'] },
    'wrap_info',
  );
  expect((await node.call('POST', 'sys/wrapping/unwrap', { body: { token } })).text).toContain(numbers);
});

it.each(['http', 'grpc'] as const)(
  'the %s client round-trips a 64-bit number, with a padded token',
  async (transport) => {
    const addresses = [transport === 'http' ? node.http : `http://${node.grpc}`];
    const client = (transport === 'http' ? openHttpClient : openClient)({ addresses, token: ` ${node.rootToken}\n` });
    onTestFinished(() => client.close());
    await client.request('write', `kv-v1/${transport}`, secret);
    expect(await readText(`kv-v1/${transport}`)).toContain(numbers);
    expect(JSON.stringify(await client.request('read', `kv-v1/${transport}`))).toContain(
      '"a":1.1,"b":[18446744073709551615,',
    );
  },
);

it('patches and subkeys treat exact numbers as scalars', async () => {
  await write('kv-v2/data/p', { data: secret });
  const headers = { 'content-type': 'application/merge-patch+json' };
  await node.call('PATCH', 'kv-v2/data/p', { headers, body: { data: { a: { x: 1 }, c: JSON.rawJSON('2.50') } } });
  expect(await readText('kv-v2/data/p')).toContain('{"a":{"x":1},"b":[18446744073709551615,-0,1E3],"c":2.50,');
  expect(await readText('kv-v2/subkeys/p')).toContain('{"a":{"x":null},"b":null,"c":null,"€":null}');
  expect((await node.call('POST', 'kv-v2/data/p', { body: { data: JSON.rawJSON('1.0') } })).status).toBe(400);
});

it.each([
  ['denied', '5.0', 403],
  ['allowed', '5.00000000000000000001', 403],
  ['allowed', '5.0', 204],
])('%s_parameters of 5 answers %s with %i', async (kind, number, status) => {
  const token = await createToken(
    kind,
    `path "kv-v1/*" {\ncapabilities = ["create", "update"]\n${kind}_parameters = { n = [5] }\n}`,
  );
  expect((await node.call('POST', 'kv-v1/acl', { token, body: { n: JSON.rawJSON(number) } })).status).toBe(status);
});

it.each(['team:web', 'ann@shop.test', 'r&d (eu)', 'env=prod'])('%s names a mount and a policy', async (name) => {
  await write(`sys/mounts/${name}`, { type: 'kv-v1' });
  await write(`${name}/a`, { a: 'b' });
  const token = ` ${await createToken(name, `path "${name}/a" { capabilities = ["read"] }`)}\t`;
  expect((await node.call('GET', `${name}/a`, { token })).status).toBe(200);
  expect((await node.call('DELETE', `sys/policy/${name}`)).status).toBe(204);
  expect((await node.call('GET', `${name}/a`, { token })).status).toBe(403);
});

it.each(['constructor', 'toString'])('rejects %s as a mount setting', async (name) => {
  const { body } = await node.call('POST', 'sys/mounts/x', { body: { type: 'kv', config: { [name]: 'x' } } });
  expect(body['errors']).toEqual([`${name} is not supported for mounts`]);
});

it('creates an external group for a group alias without canonical_id', async () => {
  await write('sys/auth/people', { type: 'userpass' });
  const { accessor } = (await node.call('GET', 'sys/auth/people')).body['data'] as JsonObject;
  const { id, canonical_id } = await write('identity/group-alias', { name: 'ops', mount_accessor: accessor });
  const { body } = await node.call('GET', `identity/group/id/${canonical_id}`);
  expect(body['data']).toMatchObject({ type: 'external', alias: { id } });
});

it('does not repeat the folder named by after in a list of leases', async () => {
  for (const role of ['a', 'b']) {
    await write(`ssh/roles/${role}`, { key_type: 'otp', default_user: 'root', cidr_list: '127.0.0.0/8' });
    await write(`ssh/creds/${role}`, { ip: '127.0.0.1' });
  }
  expect(await readText('sys/leases/lookup/ssh/creds?list=true&after=a/')).toContain('"keys":["b/"]');
  expect(await readText('sys/leases/lookup/ssh/creds?list=true&after=a')).toContain('"keys":["a/","b/"]');
});
