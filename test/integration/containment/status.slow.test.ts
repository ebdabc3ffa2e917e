// The status of a containment reports facts, and gives no verdict.
import { rootNamespace } from '@lockstep/contract/ids';
import { createGap } from '@lockstep/server/apply/inventory/coverage';
import { useRetentionMs } from '@lockstep/server/apply/inventory/limits';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../support/cluster/test-node.ts';
import { stabilizeTime } from '../../support/stable-time.fixture.ts';
import { waitTimeoutMs } from '../../support/wait.ts';
import { Client, listPaths, setUpFleet } from './fleet.fixture.ts';

const hourMs = 3_600_000;
const node = await startTestNode();
const root = new Client({ node });
const put = (name: string, data: JsonFields): Promise<unknown> => root.ask(`secret/data/${name}`, { data });
beforeAll(async () => {
  await setUpFleet(root);
  await put('stripe', { key: 'stolen' });
});
afterAll(() => node.close());

test('keeps a replaced secret ID listed, and says that the block does not stop a login with it', async () => {
  await put('login', await root.issueSecretId('jobs'));
  const login = await (await root.enroll('reader')).ask<JsonFields>('secret/data/login', undefined, 'data.data');
  const second = await root.obtain('auth/approle/login', login);
  await root.contain('reader');
  await root.ask('auth/approle/role/jobs/secret-id/destroy', { secret_id: login['secret_id'] });
  await put('login', await root.issueSecretId('jobs'));
  const { replace, limits } = await root.readStatus('reader');
  expect(await second.works()).toBe(true);
  expect(listPaths(replace)).toEqual(['secret/data/login']);
  expect(limits).toEqual([expect.stringContaining('does not stop a login with a listed secret')]);
});

test('finds the containment of an unknown token by the name that started it', async () => {
  const principal = `token:hvs.${'a'.repeat(44)}`;
  const id = await root.block(principal, { force: true });
  expect((await root.readStatus(principal)).containment.id).toBe(id);
});

test('a rewind does not make an earlier write follow the block', async () => {
  const own = await startTestNode();
  onTestFinished(() => own.close());
  const operator = new Client({ node: own });
  await setUpFleet(operator);
  await operator.ask('secret/data/stripe', { data: { key: 'stolen' } });
  await (await operator.enroll('reader')).ask('secret/data/stripe');
  await operator.contain('reader');
  own.advance(48 * hourMs);
  await expect
    .poll(() => own.runtime.confirmRead(performance.now() + waitTimeoutMs))
    .toBeGreaterThan(Date.now() + hourMs);
  own.clockErrorMs = -48 * hourMs;
  await withProofFile(own.config.dataDirectory, (key) => operator.ask('sys/time/rewind', { key }));
  expect((await operator.readStatus('reader')).replace.items).toMatchObject([{ is_written_after_block: false }]);
});

test('contains a host whose SVIDs are valid, and shows a write that keeps some values', async () => {
  await put('env', { PORT: '5432', PASSWORD: 'stolen' });
  const host = await root.enroll('web-1');
  await host.mintX509('orders');
  for (const name of ['env', 'stripe']) await host.ask(`secret/data/${name}`);
  await root.contain('web-1');
  node.advance(1000);
  await put('env', { PORT: '5432', PASSWORD: 'new' });
  expect(await root.readStatus('web-1')).toMatchObject({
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
  const host = await root.enroll('minter');
  await root.ask('spiffe/role/hosts', { ttl: '2h' });
  await host.mintX509('orders');
  await root.ask('spiffe/role/hosts', { ttl: '10m' });
  node.advance(1000);
  await (await host.obtain('auth/spiffe/login', { jwt: await host.mintJwt('other') })).mintX509('orders');
  const { valid_elsewhere, containment } = await root.contain('minter');
  const until = valid_elsewhere.items.find(({ kind }) => kind === 'x509-svid')?.valid_until;
  expect((Date.parse(until ?? '') - Date.parse(containment.contained_time)) / hourMs).toBeCloseTo(2);
});

test('lists a written service with its place, and an owner record', async () => {
  await root.ask('identity/group/name/shop', { policies: 'all' });
  const thief = await root.enroll('deployer');
  await thief.ask('sys/service-owners/shop', { runs_on: [{ hosts: 'web' }] });
  await thief.ask('sys/services/planted', { owner: 'shop', runs_on: { hosts: 'web' } });
  expect((await root.contain('deployer')).review.items).toMatchObject([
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
  await root.ask('sys/namespaces/team', {});
  const team = root.with({ namespace: 'team/' });
  await setUpFleet(team);
  const bundle = (await team.send('spiffe/trust_bundle/web')).text;
  await root.ask('sys/auth/tenant', { type: 'spiffe' });
  await root.ask('auth/tenant/config', {
    trust_domain: 'example.org',
    profile: 'static',
    bundle,
    audience: 'lockstep',
  });
  await root.ask('auth/tenant/role/all', { workload_id_patterns: '*', token_policies: 'all' });
  const outside = await root.obtain('auth/tenant/login', { jwt: await (await team.enroll('roamer')).mintJwt('app') });
  await outside.ask('secret/data/stripe');
  const status = await team.contain('roamer');
  expect([await outside.works(), status.gaps[0]]).toEqual([false, expect.stringContaining('outside this namespace')]);
  expect(JSON.stringify(status)).not.toContain('stripe');
});

test('names the gap of a crash 20 days earlier, which needs no root token for the release', async () => {
  await (await root.enroll('client')).ask('secret/data/stripe');
  const nowMs = await node.runtime.confirmRead(performance.now() + 10_000);
  node.runtime.uses.queue.addGap({ tenant: rootNamespace, gap: createGap('unclean-stop', nowMs, nowMs + 13_000) });
  node.advance(20 * 24 * hourMs);
  await stabilizeTime(node, node.runtime);
  await root.ask('sys/policy/on-call', { policy: 'path "sys/containment/*" { capabilities = ["update", "sudo"] }' });
  const operator = await root.enroll('on-call', 'on-call');
  const { gaps, replace } = await operator.contain('client');
  expect(gaps).toEqual([expect.stringContaining('(unclean-stop)'), expect.stringContaining('lockstep access client')]);
  expect(listPaths(replace)).toEqual(['secret/data/stripe']);
  expect(await operator.ask('sys/containment/release', { principal: 'client' })).toMatchObject({
    containment: { state: 'released' },
  });
});

test('says that the uses of a principal that is older than the record have expired', async () => {
  await root.ask('identity/entity/name/veteran', {});
  node.advance(useRetentionMs + 24 * hourMs);
  await stabilizeTime(node, node.runtime);
  expect((await root.contain('veteran')).gaps[0]).toContain('have expired');
});
