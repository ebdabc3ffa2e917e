// The status of a containment reports facts, and gives no verdict.
import { rootNamespace } from '@lockstep/contract/ids';
import { createGap } from '@lockstep/server/apply/inventory/coverage';
import { useRetentionMs } from '@lockstep/server/apply/inventory/limits';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import {
  enrollAppRole,
  hasValidToken,
  issueSecretId,
  mintJwt,
  mintX509,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import { stabilizeTime } from '../../../support/stable-time.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';
import { containPrincipal, listPaths, readContainmentStatus, startContainment } from './containment.fixture.ts';

const hourMs = 3_600_000;
const node = await startTestNode();
const root = node.client;
const put = (name: string, data: JsonFields): Promise<unknown> => root.write(`secret/data/${name}`, { data });
beforeAll(async () => {
  await setUpFleet(root);
  await put('stripe', { key: 'stolen' });
});
afterAll(() => node.close());

test('keeps a replaced secret ID listed, and says that the block does not stop a login with it', async () => {
  await put('login', await issueSecretId(root, 'jobs'));
  const login = await (await enrollAppRole(root, 'reader')).read<JsonFields>('secret/data/login', 'data.data');
  const second = await root.obtainToken('auth/approle/login', login);
  await containPrincipal(root, 'reader');
  expect(await hasValidToken(second)).toBe(true);
  await root.write('auth/approle/role/jobs/secret-id/destroy', { secret_id: login['secret_id'] });
  await put('login', await issueSecretId(root, 'jobs'));
  const { replace, limits } = await readContainmentStatus(root, 'reader');
  expect(await hasValidToken(second)).toBe(false);
  expect(listPaths(replace)).toEqual(['secret/data/login']);
  expect(limits).toEqual([expect.stringContaining('does not stop a login with a listed secret')]);
});

test('finds the containment of an unknown token by the name that started it', async () => {
  const principal = `token:hvs.${'a'.repeat(44)}`;
  const id = await startContainment(root, principal, { force: true });
  expect((await readContainmentStatus(root, principal)).containment.id).toBe(id);
});

test('a rewind does not make an earlier write follow the block', async () => {
  const own = await startTestNode();
  onTestFinished(() => own.close());
  const operator = own.client;
  await setUpFleet(operator);
  await operator.write('secret/data/stripe', { data: { key: 'stolen' } });
  await (await enrollAppRole(operator, 'reader')).read('secret/data/stripe');
  await containPrincipal(operator, 'reader');
  own.advance(48 * hourMs);
  await expect
    .poll(() => own.runtime.confirmRead(performance.now() + waitTimeoutMs))
    .toBeGreaterThan(Date.now() + hourMs);
  own.clockErrorMs = -48 * hourMs;
  await withProofFile(own.config.dataDirectory, (key) => operator.write('sys/time/rewind', { key }));
  expect((await readContainmentStatus(operator, 'reader')).replace.items).toMatchObject([
    { is_written_after_block: false },
  ]);
});

test('contains a host whose SVIDs are valid, and shows a write that keeps some values', async () => {
  await put('env', { PORT: '5432', PASSWORD: 'stolen' });
  const host = await enrollAppRole(root, 'web-1');
  await mintX509(host, 'orders');
  for (const name of ['env', 'stripe']) await host.read(`secret/data/${name}`);
  await containPrincipal(root, 'web-1');
  node.advance(1000);
  await put('env', { PORT: '5432', PASSWORD: 'new' });
  expect(await readContainmentStatus(root, 'web-1')).toMatchObject({
    containment: { state: 'contained' },
    waiting: [],
    gaps: [],
    notes: [],
    valid_elsewhere: { items: [{ kind: 'x509-svid', valid_until: expect.any(String) }] },
    replace: {
      items: [
        { path: 'secret/data/env', is_written_after_block: true },
        { path: 'secret/data/stripe', is_written_after_block: false },
      ],
    },
  });
});

test('reports the longest validity, although another caller has used the path later', async () => {
  const host = await enrollAppRole(root, 'minter');
  await root.write('spiffe/role/hosts', { ttl: '2h' });
  await mintX509(host, 'orders');
  await root.write('spiffe/role/hosts', { ttl: '10m' });
  node.advance(1000);
  await mintX509(await host.obtainToken('auth/spiffe/login', { jwt: await mintJwt(host, 'other') }), 'orders');
  const { valid_elsewhere, containment } = await containPrincipal(root, 'minter');
  const until = valid_elsewhere.items.find(({ kind }) => kind === 'x509-svid')?.valid_until;
  expect((Date.parse(until ?? '') - Date.parse(containment.contained_time)) / hourMs).toBeCloseTo(2);
});

test('lists a written service with its place, and an owner record', async () => {
  await root.write('identity/group/name/shop', { policies: 'all' });
  const thief = await enrollAppRole(root, 'deployer');
  await thief.write('sys/service-owners/shop', { runs_on: [{ hosts: 'web' }] });
  await thief.write('sys/services/planted', { owner: 'shop', runs_on: { hosts: 'web' } });
  expect((await containPrincipal(root, 'deployer')).review.items).toMatchObject([
    { kind: 'owner-record', path: 'sys/service-owners/shop' },
    {
      kind: 'service',
      path: 'sys/services/planted',
      place: 'hosts web',
      action: expect.stringContaining('keeps running'),
    },
  ]);
});

test("tells a tenant of a login outside its namespace, but not of that login's uses", async () => {
  await root.write('sys/namespaces/team');
  const team = root.with({ pathPrefix: 'team/' });
  await setUpFleet(team);
  const bundle = (await team.call('GET', 'spiffe/trust_bundle/web')).text;
  await root.write('sys/auth/tenant', { type: 'spiffe' });
  await root.write('auth/tenant/config', {
    trust_domain: 'example.org',
    profile: 'static',
    bundle,
    audience: 'lockstep',
  });
  await root.write('auth/tenant/role/all', { workload_id_patterns: '*', token_policies: 'all' });
  const outside = await root.obtainToken('auth/tenant/login', {
    jwt: await mintJwt(await enrollAppRole(team, 'roamer'), 'app'),
  });
  await outside.read('secret/data/stripe');
  const status = await containPrincipal(team, 'roamer');
  expect([await hasValidToken(outside), status.gaps[0]]).toEqual([
    false,
    expect.stringContaining('outside this namespace'),
  ]);
  expect(JSON.stringify(status)).not.toContain('stripe');
});

test('names the gap of a crash 20 days earlier, which needs no root token for the release', async () => {
  await (await enrollAppRole(root, 'client')).read('secret/data/stripe');
  const nowMs = await node.runtime.confirmRead(performance.now() + 10_000);
  node.runtime.uses.queue.addGap({ tenant: rootNamespace, gap: createGap('unclean-stop', nowMs, nowMs + 13_000) });
  node.advance(20 * 24 * hourMs);
  await stabilizeTime(node, node.runtime);
  await root.write('sys/policy/on-call', { policy: 'path "sys/containment/*" { capabilities = ["update", "sudo"] }' });
  const operator = await enrollAppRole(root, 'on-call', 'on-call');
  const { gaps, replace } = await containPrincipal(operator, 'client');
  expect(gaps).toEqual([expect.stringContaining('(unclean-stop)'), expect.stringContaining('lockstep access client')]);
  expect(listPaths(replace)).toEqual(['secret/data/stripe']);
  expect(await operator.write('sys/containment/release', { principal: 'client' })).toMatchObject({
    containment: { state: 'released' },
  });
});

test('says that the uses of a principal that is older than the record have expired', async () => {
  await root.write('identity/entity/name/veteran');
  node.advance(useRetentionMs + 24 * hourMs);
  await stabilizeTime(node, node.runtime);
  expect((await containPrincipal(root, 'veteran')).gaps[0]).toContain('have expired');
});
