// Containment combined with other operations on the cluster.
import type { PathReport, PrincipalReport } from '@lockstep/reports/access-reports';
import type { ContainmentList } from '@lockstep/reports/containment-reports';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollAppRole, enrollUser, hasValidToken, issueSecretId, setUpFleet } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { containPrincipal, listPaths, readContainmentStatus, startContainment } from './containment.fixture.ts';

const node = await startTestNode({ hasTls: true });
const root = node.client;
const putSecret = (): Promise<unknown> => root.write('secret/data/key', { data: { key: crypto.randomUUID() } });
beforeAll(async () => {
  await setUpFleet(root);
  await putSecret();
});
afterAll(() => node.close());

test('a login stays blocked after its auth mount is recreated, until the release', async () => {
  await enrollUser(root, 'ann');
  const principal = (await containPrincipal(root, 'ann')).containment.id;
  await root.send('DELETE', 'sys/auth/userpass');
  await root.write('sys/auth/userpass', { type: 'userpass' });
  await root.write('auth/userpass/users/ann', { password: 'pw' });
  const logIn = (): Promise<TestClient> => root.obtainToken('auth/userpass/login/ann', { password: 'pw' });
  await expect(logIn()).rejects.toThrow('permission denied');
  await enrollUser(root, 'bob');
  await root.write('sys/containment/release', { principal });
  await logIn();
});

test('the access reports mark an entity while it is contained', async () => {
  await (await enrollAppRole(root, 'marked')).read('secret/data/key');
  const readMarks = async (): Promise<readonly boolean[]> => {
    const { can } = await root.read<PathReport>('sys/access/path?path=secret/key');
    const own = await root.write<PrincipalReport>('sys/access/principal', { name: 'marked', kind: 'entity' });
    const row = can.items.find(({ principal }) => principal.kind === 'entity' && principal.name === 'marked');
    return [row?.conditions, own.can.items[0]?.conditions, own.notes].map((texts) => /contained/.test(String(texts)));
  };
  await containPrincipal(root, 'marked');
  expect(await readMarks()).toEqual([true, true, true]);
  await root.write('sys/containment/release', { principal: 'marked' });
  expect(await readMarks()).toEqual([false, false, false]);
});

test('lists an invitation, a snapshot, and a role ID that logs in without a secret ID', async () => {
  await root.write('auth/approle/role/open', { bind_secret_id: false, secret_id_bound_cidrs: '127.0.0.0/8' });
  const thief = await enrollAppRole(root, 'collector');
  await thief.write('sys/cluster/invite');
  await thief.call('GET', 'sys/storage/raft/snapshot');
  for (const role of ['open', 'jobs']) await thief.read(`auth/approle/role/${role}/role-id`);
  const { review, replace } = await containPrincipal(root, 'collector');
  expect(listPaths(review)).toEqual(['sys/cluster/invite', 'sys/storage/raft/snapshot']);
  expect(listPaths(replace)).toEqual(['auth/approle/role/open/role-id']);
});

test('lists what a login read as an entity that was deleted since', async () => {
  const first = await enrollAppRole(root, 'recreated');
  await first.read('secret/data/key');
  await first.write('auth/token/revoke-self');
  await root.send('DELETE', 'identity/entity/name/recreated');
  await enrollAppRole(root, 'recreated');
  const { replace } = await containPrincipal(root, 'recreated');
  expect(listPaths(replace)).toEqual(['secret/data/key']);
});

test('an upgrade of a KV mount hides no read, and replaces no secret', async () => {
  await root.write('sys/mounts/old', { type: 'kv' });
  await root.write('old/key', { key: 'value' });
  for (const name of ['early', 'late']) await (await enrollAppRole(root, name)).read('old/key');
  await containPrincipal(root, 'early');
  await root.write('sys/mounts/old/tune', { options: { version: '2' } });
  expect((await readContainmentStatus(root, 'early')).replace.items).toMatchObject([{ is_written_after_block: false }]);
  expect(listPaths((await containPrincipal(root, 'late')).replace)).toEqual(['old/data/key']);
});

test('a time rewind keeps a block, and a release after it allows only new logins', async () => {
  const errorMs = 400 * 3_600_000;
  node.advance(errorMs);
  const names = ['before', 'after'];
  const tokens = await Promise.all(
    names.map(async (name) =>
      (await enrollAppRole(root, name)).obtainToken('auth/token/create-orphan', { type: 'batch' }),
    ),
  );
  await tokens[1]?.read('secret/data/key');
  await containPrincipal(root, 'before');
  node.clockErrorMs = -errorMs;
  await withProofFile(node.config.dataDirectory, (key) => root.write('sys/time/rewind', { key }));
  expect(listPaths((await containPrincipal(root, 'after')).replace)).toContain('secret/data/key');
  for (const principal of names) {
    const login = await issueSecretId(root, principal);
    await expect(root.obtainToken('auth/approle/login', login)).rejects.toThrow('permission denied');
    await root.write('sys/containment/release', { principal });
    expect(await hasValidToken(await root.obtainToken('auth/approle/login', login))).toBe(true);
  }
  expect(await Promise.all(tokens.map((token) => hasValidToken(token)))).toEqual([false, false]);
});

test.for(['snapshot', 'snapshot-force'])('a write to %s keeps every concurrent containment', async (route) => {
  const host = await enrollAppRole(root, route);
  const { bytes } = await root.call('GET', 'sys/storage/raft/snapshot');
  const acknowledged = [await startContainment(root, route)];
  const restored = new AbortController();
  const operators = Array.from({ length: 6 }, async (_, operator) => {
    for (let count = 0; !restored.signal.aborted && count < 80; count++) {
      const principal = `spiffe-id:spiffe://example.org/${route}/${operator}/${count}`;
      const { status, text } = await root.call('POST', 'sys/containment/contain', { body: { principal } });
      if (status === 200) acknowledged.push(JSON.parse(text).data.containment.id);
    }
  });
  await root.write(`sys/storage/raft/${route}`, bytes).finally(() => restored.abort());
  await Promise.all(operators);
  expect(await hasValidToken(host)).toBe(false);
  const { containments } = await root.read<ContainmentList>('sys/containment?limit=1000');
  expect(acknowledged.filter((id) => !containments.some((one) => one.id === id))).toEqual([]);
});
