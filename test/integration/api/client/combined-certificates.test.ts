import { X509Certificate } from 'node:crypto';
import {
  type Client,
  type ClientOptions,
  type JsonObject,
  openClient,
  openHttpClient,
  requireApplied,
} from '@lockstep/client';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';

const node = await startTestNode();
const admin = openHttpClient({ addresses: [node.http], token: node.rootToken });
afterAll(async () => {
  admin.close();
  await node.close();
});
await node.data('POST', 'sys/mounts/pki', { type: 'pki' });
await node.data('POST', 'pki/root/generate/internal', { common_name: 'Root', key_type: 'ec' });

const update = { capabilities: ['update'] };
const names = ['a.ok.test', 'b.ok.test', 'c.ok.test'];

interface Setting {
  readonly role?: JsonObject;
  readonly rules?: JsonObject;
  readonly token?: JsonObject;
  readonly rate?: number;
}

/** Creates a role, and a client whose token can only issue from it. */
async function setUp(open: (options: Partial<ClientOptions>) => Client, setting: Setting = {}) {
  const role = crypto.randomUUID();
  const { rules = { issue: update }, rate } = setting;
  const limits = { allowed_domains: 'ok.test', allow_subdomains: true, key_type: 'ec', max_ttl: '1h' };
  await node.data('POST', `pki/roles/${role}`, { ...limits, ...setting.role });
  const path = Object.fromEntries(Object.entries(rules).map(([name, rule]) => [`pki/${name}/${role}`, rule]));
  await node.data('POST', `sys/policies/acl/${role}`, { policy: JSON.stringify({ path }) });
  if (rate !== undefined)
    await node.data('POST', `sys/quotas/rate-limit/${role}`, { path: `pki/issue/${role}`, rate, interval: '1h' });
  const created = await admin.request('write', 'auth/token/create', { policies: [role], ...setting.token });
  const token = created.kind === 'applied' ? created.auth?.['client_token'] : undefined;
  const client = open({ token: typeof token === 'string' ? token : '' });
  onTestFinished(client.close);
  const issue = (wanted = names) =>
    Promise.all(wanted.map((common_name) => client.issueCertificate({ role, common_name })));
  const listCodes = async () => (await issue()).map((one) => (one.kind === 'refused' ? one.code : one.kind)).toSorted();
  const readLines = () => node.audited.split('\n').filter((line) => line.includes(`"path":"pki/issue/${role}"`));
  return { role, client, issue, listCodes, readLines };
}

describe.each<[string, Parameters<typeof setUp>[0]]>([
  ['HTTP', (options) => openHttpClient({ addresses: [node.http], ...options })],
  ['gRPC', (options) => openClient({ addresses: [`http://${node.grpc}`], ...options })],
])('over %s', (_name, open) => {
  test('gives each call its certificate, and an entry in one pair of audit lines', async () => {
    const { issue, readLines } = await setUp(open, {
      rules: { issue: update, 'issue-many': { capabilities: ['deny'] } },
    });
    const issued = (await issue()).map((outcome) => requireApplied(outcome));
    expect(issued.map(({ certificate }) => new X509Certificate(certificate).subject)).toEqual(
      names.map((name) => `CN=${name}`),
    );
    const hash = (text: string): string => node.runtime.audit.fingerprint(text);
    const results = issued.map((one) => ({
      serial_number: hash(one.serial_number),
      private_key: hash(one.private_key),
    }));
    expect(readLines().map((line) => JSON.parse(line))).toMatchObject([
      { request: { data: { requests: names.map((name) => ({ common_name: hash(name) })) } } },
      { response: { data: { results } } },
    ]);
    for (const { serial_number, certificate } of issued)
      expect(await node.data('GET', `pki/cert/${serial_number}`)).toMatchObject({ certificate });
  });

  test('returns the fields, warnings and errors of single requests', async () => {
    const { client, role, readLines } = await setUp(open);
    const common_name = 'a.ok.test';
    const calls = [
      ...[{}, { ttl: '9h' }, { ttl: 'soon' }, { common_name: 'evil.test' }, { common_name: '' }, { ip_sans: [] }].map(
        (fields) => () => client.issueCertificate({ role, common_name, ...fields }),
      ),
      ...[{ typo: 1 }, { issuer_ref: 'other' }, { role: 'other' }, { format: 'der' }].map(
        (fields) => () => client.request('write', `pki/issue/${role}`, { common_name, ...fields }),
      ),
    ];
    const varying = ['certificate', 'private_key', 'serial_number', 'expiration', 'not_before'];
    const mask = (outcome: unknown): unknown =>
      JSON.parse(JSON.stringify(outcome, (key, value) => (varying.includes(key) ? typeof value : value)));
    const combined = await Promise.all(calls.map((call) => call()));
    expect(readLines()).toEqual([expect.any(String), expect.stringContaining('request 3 was refused: invalid-input')]);
    for (const [at, call] of calls.entries()) expect(mask(combined[at])).toEqual(mask(await call()));
  });

  test.each<[string, Setting, string]>([
    ['a policy for issue-many only', { rules: { 'issue-many': update } }, 'denied denied denied'],
    [
      'a denied parameter',
      { rules: { issue: { ...update, denied_parameters: { common_name: ['b.*'] } } } },
      'applied applied denied',
    ],
    [
      'a required parameter',
      { rules: { issue: { ...update, required_parameters: ['requests'] } } },
      'denied denied denied',
    ],
    ['required wrapping', { rules: { issue: { ...update, min_wrapping_ttl: 1 } } }, 'denied denied denied'],
    ['a use limit', { token: { num_uses: 2 } }, 'applied applied denied'],
    ['a quota', { rate: 2 }, 'applied applied rate-limited'],
    ['leases', { role: { generate_lease: true }, rate: 3 }, 'applied applied applied'],
    ['no_store', { role: { no_store: true } }, 'applied applied applied'],
  ])('decides as for single requests with %s', async (_case, setting, expected) => {
    const { listCodes } = await setUp(open, setting);
    expect((await listCodes()).join(' ')).toBe(expected);
  });

  test('charges the quota for each certificate', async () => {
    const { listCodes, readLines } = await setUp(open, { rate: 4 });
    await listCodes();
    expect(readLines()).toHaveLength(2);
    expect(await listCodes()).toEqual(['applied', 'rate-limited', 'rate-limited']);
  });

  test('splits calls so that each audit line fits in a datagram', async () => {
    const { client, role, readLines } = await setUp(open, { role: { allow_ip_sans: true } });
    const request = { role, common_name: 'a.ok.test', ttl: '9h', ip_sans: [1, 2, 3, 4].map((n) => `127.0.0.${n}`) };
    await Promise.all(Array.from({ length: 34 }, async () => requireApplied(await client.issueCertificate(request))));
    expect(readLines().map(({ length }) => length < 55_000)).toEqual([true, true, true, true]);
  });
});

test.each([
  ['no item', []],
  ['33 items', Array.from({ length: 33 }, () => ({}))],
  ['an item that is no object', [{}, 1]],
  ['a nested object', [{ a: [{}] }]],
  ['193 values', [{ a: Array.from({ length: 193 }, () => 1) }]],
  ['more than 8 KiB', [{ a: 'a'.repeat(8_192) }]],
])('refuses an array with %s', async (_case, items) => {
  const response = await fetch(`${node.http}/v1/pki/issue/web`, { method: 'POST', body: JSON.stringify(items) });
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining('request body')]);
});

test('finds each refused item in a search of the audit log', async () => {
  const { role, issue, readLines } = await setUp((options) => openHttpClient({ addresses: [node.http], ...options }));
  await issue(['a.evil.test', 'b.ok.test', 'c.evil.test']);
  await issue(['d.evil.test', 'e.evil.test']);
  expect(readLines()).toHaveLength(4);
  const search = (outcome: string) => node.data('GET', `sys/audit-query?path=pki/issue/${role}&outcome=${outcome}`);
  expect(await search('refused')).toMatchObject({
    requests: ['e', 'd', 'c', 'a'].map((name) => ({ error: expect.stringMatching(`^invalid-input: .*${name}.evil`) })),
  });
  expect(await search('succeeded')).toMatchObject({ requests: { length: 1 } });
});

test('refuses an array on a listener with disable_batches', async () => {
  const strict = await startTestNode({
    change: (config) => ({
      ...config,
      http: { ...config.http, refusesBatches: true },
      grpc: { ...config.grpc, refusesBatches: true },
    }),
  });
  onTestFinished(() => strict.close());
  for (const client of [
    openHttpClient({ addresses: [strict.http] }),
    openClient({ addresses: [`http://${strict.grpc}`] }),
  ]) {
    const outcomes = await Promise.all(
      names.map((common_name) => client.issueCertificate({ role: 'web', common_name })),
    );
    client.close();
    expect(outcomes).toMatchObject(names.map(() => ({ subcode: 'missing-token' })));
  }
  expect(strict.audited.match(/pki\/issue\/web.*disable_batches/g)).toHaveLength(2);
});

test('audits declined arrays with their caller, and limits them without spending the quota', async () => {
  const open = (options: Partial<ClientOptions>): Client => openHttpClient({ addresses: [node.http], ...options });
  const { role, listCodes, readLines } = await setUp(open, { role: { generate_lease: true }, rate: 3 });
  const statuses: number[] = [];
  const request = { method: 'POST', headers: { 'X-Vault-Token': node.rootToken }, body: '[{},{}]' };
  while (statuses.length < 4) statuses.push((await fetch(`${node.http}/v1/pki/issue/${role}`, request)).status);
  const attributed = readLines().filter((line) => JSON.parse(line).auth?.accessor !== undefined).length;
  expect({ statuses, attributed }).toEqual({ statuses: [400, 400, 400, 429], attributed: 6 });
  expect(await listCodes()).toEqual(['applied', 'applied', 'applied']);
});
