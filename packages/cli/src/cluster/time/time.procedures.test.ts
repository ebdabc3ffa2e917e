import { describe, expect, test } from 'vitest';
import { waitUntil } from '@lockstep/test/support/wait';
import type { TestCluster } from '@lockstep/test/support/cluster/test-cluster';
import {
  accepts,
  hourMs,
  issue,
  listKeys,
  restart,
  rewind,
  run,
  setClocks,
  startPkiCluster,
  tryRun,
  waitForValidCertificate,
  yearMs,
} from './time.fixture.ts';

const createToken = (cluster: TestCluster, flags: string): Promise<string> =>
  run(cluster, `token create -field=token -policy=default ${flags}`);
const readRoot = (cluster: TestCluster): Promise<string> => run(cluster, 'read -field=certificate pki-root/cert/ca');

async function restartWithError(cluster: TestCluster, errorMs: number): Promise<void> {
  setClocks(cluster, errorMs);
  await restart(cluster);
  await waitUntil(async () => (await issue(cluster)).length > 0);
}

describe('a wrong clock', () => {
  test('does not move the time of a running node', async () => {
    await using cluster = await startPkiCluster(1);
    const short = await createToken(cluster, '-ttl=1h');
    const token = await createToken(cluster, '-ttl=10h');
    setClocks(cluster, 9 * hourMs);
    expect(await accepts(cluster, token)).toBe(true);
    // The listener reads a large body only if the token is valid.
    const body = { value: 'x'.repeat(100_000) };
    expect((await cluster.first.call('PUT', 'cubbyhole/large', { token, body })).status).toBe(204);
    expect((await cluster.first.call('PUT', 'cubbyhole/large', { token: short, body })).status).toBe(503);
    expect(await issue(cluster)).toEqual([]);
    expect((await tryRun(cluster, 'doctor')).out).toMatch(/the cluster time .* behind the voters' clocks/);
    expect(cluster.first.logged).toContain('clock-stepped');
    setClocks(cluster, 0);
    expect(await rewind(cluster)).toContain('Nothing was changed');
    expect(await accepts(cluster, short)).toBe(true);
    await waitForValidCertificate(cluster, await readRoot(cluster));
  });

  test('is corrected by one command, after which credentials keep their remaining lifetimes', async () => {
    await using cluster = await startPkiCluster(1);
    const root = await readRoot(cluster);
    const keys = await listKeys(cluster);
    const createBoth = (): Promise<readonly string[]> =>
      Promise.all(['service', 'batch'].map((type) => createToken(cluster, `-ttl=20m -type=${type}`)));
    const earlier = await createBoth();
    await restartWithError(cluster, 4 * yearMs);
    const misdated = await createBoth();
    await waitUntil(async () => cluster.first.logged.includes('time-gap'));
    const lease = JSON.parse(await run(cluster, 'write -format=json pki/issue/web common_name=a ttl=20m')).lease_id;
    setClocks(cluster, 0);
    const short = await createToken(cluster, '-ttl=1s');
    await waitUntil(async () => !(await accepts(cluster, short)));
    expect((await tryRun(cluster, 'doctor')).out).toMatch(/ahead of the voters' clocks[^]*lockstep time rewind/);
    expect((await tryRun(cluster, 'doctor', short)).out).toMatch(/cluster time was not checked.*\n.*doctor -f/);
    for (const token of [short, ''])
      expect((await tryRun(cluster, `doctor -config=${cluster.first.configFile}`, token)).out).toContain(
        "ahead of the voters' clocks",
      );
    await waitUntil(async () =>
      /^lockstep_cluster_time_lead_seconds 1261\d{5}\b/m.test((await cluster.first.call('GET', 'sys/metrics')).text),
    );

    expect(await rewind(cluster, '-dry-run')).toContain('would be set back by 350');
    expect(await rewind(cluster)).toContain('was set back by 350');
    expect(cluster.first.audited).toContain('sys/time/rewind');
    await restart(cluster);
    await waitForValidCertificate(cluster, root);
    expect(await listKeys(cluster)).toEqual(expect.arrayContaining([...keys]));
    expect((await tryRun(cluster, 'doctor')).out).toContain("the cluster time agrees with the voters' clocks");
    for (const token of [...earlier, short]) expect(await accepts(cluster, token)).toBe(false);
    const live = [...misdated, ...(await createBoth())];
    for (const token of live) expect(await accepts(cluster, token)).toBe(true);
    expect(await run(cluster, 'pki misdated -revoke')).toMatch(/^pki .* false +true$/m);
    expect(await run(cluster, 'pki misdated')).not.toMatch(/ false +false$/m);
    await run(cluster, 'token renew -increment=20m', misdated[0]);
    expect(Number(await run(cluster, `write -field=ttl sys/leases/lookup lease_id=${lease}`)) / 1_200).toBeCloseTo(
      1,
      0,
    );

    cluster.first.advance(21 * 60_000);
    for (const token of live) expect(await accepts(cluster, token)).toBe(false);
    await waitUntil(async () => (await tryRun(cluster, `lease lookup ${lease}`)).err.includes('invalid lease'));
  });

  test('is corrected by a restore, whether the snapshot is from before the error or during it', async () => {
    await using cluster = await startPkiCluster(1);
    const root = await readRoot(cluster);
    const keys = await listKeys(cluster);
    const earlier = await createToken(cluster, '-ttl=1h');
    const spent = await createToken(cluster, '-use-limit=1');
    await run(cluster, 'write auth/token/roles/deleted allowed_policies=web');
    const ended = await createToken(cluster, '-ttl=1h -role=deleted');
    await run(cluster, `snapshot save ${cluster.directory}/before`);
    await run(cluster, 'delete auth/token/roles/deleted');
    await restartWithError(cluster, 4 * yearMs);
    setClocks(cluster, 0);

    await run(cluster, `snapshot restore -rewind-time ${cluster.directory}/before`);
    await waitForValidCertificate(cluster, root);
    expect(await listKeys(cluster)).toEqual(keys);
    expect([await accepts(cluster, earlier), await accepts(cluster, spent)]).toEqual([true, false]);
    expect(await accepts(cluster, ended)).toBe(false);

    await restartWithError(cluster, 4 * yearMs);
    const misdated = await createToken(cluster, '-ttl=1h');
    const spentLater = await createToken(cluster, '-use-limit=1');
    await run(cluster, `snapshot save ${cluster.directory}/during`);
    setClocks(cluster, 0);
    expect((await tryRun(cluster, `snapshot restore ${cluster.directory}/during`)).err).toContain(
      'lockstep time rewind',
    );
    await run(cluster, `snapshot restore -rewind-time ${cluster.directory}/during`);
    await waitForValidCertificate(cluster, root);
    expect([await accepts(cluster, misdated), await accepts(cluster, spentLater)]).toEqual([true, false]);
    expect(await accepts(cluster, await createToken(cluster, '-use-limit=1'))).toBe(true);
    cluster.first.advance(hourMs);
    expect(await accepts(cluster, misdated)).toBe(false);
  });

  test('of 100 years does not bring back a secret ID whose use a restore has lost', async () => {
    await using cluster = await startPkiCluster(1);
    await run(cluster, 'auth enable approle');
    await run(cluster, 'write auth/approle/role/web role_id=web secret_id_num_uses=1');
    const secretId = await run(cluster, 'write -f -field=secret_id auth/approle/role/web/secret-id');
    const login = `write auth/approle/login role_id=web secret_id=${secretId}`;
    const file = `${cluster.directory}/unused`;
    for (const line of [`snapshot save ${file}`, login, `snapshot restore ${file}`]) await run(cluster, line);
    await restartWithError(cluster, 100 * yearMs);
    setClocks(cluster, 0);
    await rewind(cluster);
    expect((await tryRun(cluster, login)).err).toContain('invalid');
  });

  test('stays corrected on a node that misses the rewind and installs a Raft snapshot', async () => {
    await using cluster = await startPkiCluster(3);
    await restartWithError(cluster, 9 * hourMs);
    setClocks(cluster, 0);
    const running = cluster.nodes.slice(0, 2);
    const late = cluster.nodes[2]!;
    await late.stop();
    await waitUntil(async () => (await tryRun(cluster, 'secrets list')).code === 0);
    await rewind(cluster);
    for (const node of running) expect((await node.call('PUT', 'sys/storage/raft/compact')).status).toBe(200);
    await restart(cluster, [late]);
    expect(late.logged).toContain('snapshot-installed');
    // Apply sets the creation time, so the node would diverge if it lacked the offset.
    await run(cluster, 'secrets enable -path=app kv-v2');
    const created = await run(cluster, 'kv put -field=created_time app/a b=c');
    expect(Math.abs(Date.parse(created) - Date.now())).toBeLessThan(hourMs);
    expect((await late.call('GET', 'app/metadata/a')).body['data']).toMatchObject({ created_time: created });
  });

  test("cannot be imposed on the cluster from one voter's machine, or by clocks that were reset", async () => {
    await using cluster = await startPkiCluster(3);
    cluster.first.clockErrorMs = -yearMs;
    expect(await rewind(cluster)).toContain('Nothing was changed');
    setClocks(cluster, hourMs - Date.now());
    await expect(rewind(cluster)).rejects.toThrow("the voters' clocks show 1970-01-01");
  });
});
