// Containment combined with other operations on the cluster.
import type { PathReport, PrincipalReport } from '@lockstep/reports/access-reports';
import type { ContainmentList } from '@lockstep/reports/containment-reports';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { Client, listPaths, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = new Client({ node });
const putSecret = (): Promise<unknown> => root.ask('secret/data/key', { data: { key: crypto.randomUUID() } });
beforeAll(async () => {
  await setUpFleet(root);
  await putSecret();
});
afterAll(() => node.close());

test('a login stays blocked after its auth mount is recreated, until the release', async () => {
  await root.hire('ann');
  const principal = (await root.contain('ann')).containment.id;
  await root.ask('sys/auth/userpass', 'DELETE');
  await root.ask('sys/auth/userpass', { type: 'userpass' });
  await root.ask('auth/userpass/users/ann', { password: 'pw' });
  const logIn = (): Promise<Client> => root.obtain('auth/userpass/login/ann', { password: 'pw' });
  await expect(logIn()).rejects.toThrow('permission denied');
  await root.hire('bob');
  await root.ask('sys/containment/release', { principal });
  await logIn();
});

test('the access reports mark an entity while it is contained', async () => {
  await (await root.enroll('marked')).ask('secret/data/key');
  const readMarks = async (): Promise<readonly boolean[]> => {
    const { can } = await root.ask<PathReport>('sys/access/path?path=secret/key');
    const own = await root.ask<PrincipalReport>('sys/access/principal', { name: 'marked', kind: 'entity' });
    const row = can.items.find(({ principal }) => principal.kind === 'entity' && principal.name === 'marked');
    return [row?.conditions, own.can.items[0]?.conditions, own.notes].map((texts) => /contained/.test(String(texts)));
  };
  await root.contain('marked');
  expect(await readMarks()).toEqual([true, true, true]);
  await root.ask('sys/containment/release', { principal: 'marked' });
  expect(await readMarks()).toEqual([false, false, false]);
});

test('lists an invitation, a snapshot, and a role ID that logs in without a secret ID', async () => {
  await root.ask('auth/approle/role/open', { bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' });
  const thief = await root.enroll('collector');
  await thief.ask('sys/cluster/invite', {});
  await thief.send('sys/storage/raft/snapshot');
  for (const role of ['open', 'jobs']) await thief.ask(`auth/approle/role/${role}/role-id`);
  const { review, replace } = await root.contain('collector');
  expect(listPaths(review)).toEqual(['sys/cluster/invite', 'sys/storage/raft/snapshot']);
  expect(listPaths(replace)).toEqual(['auth/approle/role/open/role-id']);
});

test('lists what a login read as an entity that was deleted since', async () => {
  const first = await root.enroll('recreated');
  await first.ask('secret/data/key');
  await first.ask('auth/token/revoke-self', {});
  await root.ask('identity/entity/name/recreated', 'DELETE');
  await root.enroll('recreated');
  const { replace } = await root.contain('recreated');
  expect(listPaths(replace)).toEqual(['secret/data/key']);
});

test('an upgrade of a KV mount hides no read, and replaces no secret', async () => {
  await root.ask('sys/mounts/old', { type: 'kv' });
  await root.ask('old/key', { key: 'value' });
  for (const name of ['early', 'late']) await (await root.enroll(name)).ask('old/key');
  await root.contain('early');
  await root.ask('sys/mounts/old/tune', { options: { version: '2' } });
  expect((await root.readStatus('early')).replace.items).toMatchObject([{ is_written_after_block: false }]);
  expect(listPaths((await root.contain('late')).replace)).toEqual(['old/data/key']);
});

test('a time rewind keeps a block, and a release after it allows only new logins', async () => {
  const errorMs = 400 * 3_600_000;
  node.advance(errorMs);
  const names = ['before', 'after'];
  const tokens = await Promise.all(
    names.map(async (name) => (await root.enroll(name)).obtain('auth/token/create-orphan', { type: 'batch' })),
  );
  await tokens[1]?.ask('secret/data/key');
  await root.contain('before');
  node.clockErrorMs = -errorMs;
  await withProofFile(node.config.dataDirectory, (key) => root.ask('sys/time/rewind', { key }));
  expect(listPaths((await root.contain('after')).replace)).toContain('secret/data/key');
  for (const principal of names) {
    const login = await root.issueSecretId(principal);
    await expect(root.obtain('auth/approle/login', login)).rejects.toThrow('permission denied');
    await root.ask('sys/containment/release', { principal });
    expect(await (await root.obtain('auth/approle/login', login)).works()).toBe(true);
  }
  expect(await Promise.all(tokens.map((token) => token.works()))).toEqual([false, false]);
});

test.for(['snapshot', 'snapshot-force'])('a write to %s keeps every concurrent containment', async (route) => {
  const host = await root.enroll(route);
  const { bytes } = await root.send('sys/storage/raft/snapshot');
  const acknowledged = [await root.block(route)];
  const restored = new AbortController();
  const operators = Array.from({ length: 6 }, async (_, operator) => {
    for (let count = 0; !restored.signal.aborted && count < 80; count++) {
      const principal = `spiffe-id:spiffe://example.org/${route}/${operator}/${count}`;
      const { status, text } = await root.send('sys/containment/contain', { principal });
      if (status === 200) acknowledged.push(JSON.parse(text).data.containment.id);
    }
  });
  await root.ask(`sys/storage/raft/${route}`, bytes).finally(() => restored.abort());
  await Promise.all(operators);
  expect(await host.works()).toBe(false);
  const { containments } = await root.ask<ContainmentList>('sys/containment?limit=1000');
  expect(acknowledged.filter((id) => !containments.some((one) => one.id === id))).toEqual([]);
});
