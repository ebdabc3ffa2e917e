import { describe, expect, test } from 'vitest';
import { waitUntil } from '@lockstep/test/support/wait';
import { type ClockCluster, hourMs, openClockCluster, yearMs } from './time.fixture.ts';

const createToken = (cluster: ClockCluster, flags: string): Promise<string> =>
  cluster.run(`token create -field=token -policy=default ${flags}`);
const readRoot = (cluster: ClockCluster): Promise<string> => cluster.run('read -field=certificate pki-root/cert/ca');

async function restartWithError(cluster: ClockCluster, errorMs: number): Promise<void> {
  cluster.setClocks(errorMs);
  await cluster.restart();
  await waitUntil(async () => (await cluster.issue()).length > 0);
}

describe('a wrong clock', { timeout: 120_000 }, () => {
  test('does not move the time of a running node', async () => {
    await using cluster = await openClockCluster(1);
    const token = await createToken(cluster, '-ttl=1h');
    cluster.setClocks(9 * hourMs);
    expect(await cluster.accepts(token)).toBe(true);
    // The listener reads a large body only if the token is valid.
    const body = { value: 'x'.repeat(100_000) };
    expect((await cluster.first.call('PUT', 'cubbyhole/large', { token, body })).status).toBe(204);
    await cluster.waitForValidCertificate(await readRoot(cluster));
    expect((await cluster.tryRun('doctor')).out).toMatch(/the cluster time .* behind the voters' clocks/);
    expect(cluster.first.logged).toContain('clock-stepped');
    cluster.setClocks(0);
    expect(await cluster.rewind()).toContain('Nothing was changed');
  });

  test('is corrected by one command, after which credentials keep their remaining lifetimes', async () => {
    await using cluster = await openClockCluster(1);
    const [root, keys] = [await readRoot(cluster), await cluster.listKeys()];
    const createBoth = (): Promise<readonly string[]> =>
      Promise.all(['service', 'batch'].map((type) => createToken(cluster, `-ttl=20m -type=${type}`)));
    const earlier = await createBoth();
    await restartWithError(cluster, 4 * yearMs);
    const misdated = await createBoth();
    await waitUntil(async () => cluster.first.logged.includes('time-gap'));
    const lease = JSON.parse(await cluster.run('write -format=json pki/issue/web common_name=a ttl=20m')).lease_id;
    cluster.setClocks(0);
    const short = await createToken(cluster, '-ttl=1s');
    await waitUntil(async () => !(await cluster.accepts(short)));
    expect((await cluster.tryRun('doctor')).out).toMatch(/ahead of the voters' clocks[^]*lockstep time rewind/);
    expect((await cluster.tryRun('doctor', short)).out).toMatch(/cluster time was not checked.*\n.*doctor -f/);
    for (const token of [short, ''])
      expect((await cluster.tryRun(`doctor -config=${cluster.first.configFile}`, token)).out).toContain(
        "ahead of the voters' clocks",
      );
    await waitUntil(async () =>
      /^lockstep_cluster_time_lead_seconds 1261\d{5}\b/m.test((await cluster.first.call('GET', 'sys/metrics')).text),
    );

    expect(await cluster.rewind('-dry-run')).toContain('would be set back by 350');
    expect(await cluster.rewind()).toContain('was set back by 350');
    expect(cluster.first.audited).toContain('sys/time/rewind');
    await cluster.restart();
    await cluster.waitForValidCertificate(root);
    expect(await cluster.listKeys()).toEqual(expect.arrayContaining([...keys]));
    expect((await cluster.tryRun('doctor')).out).toContain("the cluster time agrees with the voters' clocks");
    for (const token of [...earlier, short]) expect(await cluster.accepts(token)).toBe(false);
    const live = [...misdated, ...(await createBoth())];
    for (const token of live) expect(await cluster.accepts(token)).toBe(true);
    expect(await cluster.run('pki misdated -revoke')).toMatch(/^pki .* false +true$/m);
    expect(await cluster.run('pki misdated')).not.toMatch(/ false +false$/m);
    await cluster.run('token renew -increment=20m', misdated[0]);
    expect(Number(await cluster.run(`write -field=ttl sys/leases/lookup lease_id=${lease}`)) / 1_200).toBeCloseTo(1, 0);

    cluster.first.advance(21 * 60_000);
    for (const token of live) expect(await cluster.accepts(token)).toBe(false);
    await waitUntil(async () => (await cluster.tryRun(`lease lookup ${lease}`)).err.includes('invalid lease'));
  });

  test('is corrected by a restore, whether the snapshot is from before the error or during it', async () => {
    await using cluster = await openClockCluster(1);
    const [root, keys] = [await readRoot(cluster), await cluster.listKeys()];
    const [earlier, spent] = [await createToken(cluster, '-ttl=1h'), await createToken(cluster, '-use-limit=1')];
    await cluster.run(`snapshot save ${cluster.directory}/before`);
    await restartWithError(cluster, 4 * yearMs);
    const [misdated, spentLater] = [await createToken(cluster, '-ttl=1h'), await createToken(cluster, '-use-limit=1')];
    await cluster.run(`snapshot save ${cluster.directory}/during`);
    cluster.setClocks(0);

    await cluster.run(`snapshot restore -rewind-time ${cluster.directory}/before`);
    await cluster.waitForValidCertificate(root);
    expect(await cluster.listKeys()).toEqual(keys);
    expect([await cluster.accepts(earlier), await cluster.accepts(spent)]).toEqual([true, false]);
    expect((await cluster.tryRun(`snapshot restore ${cluster.directory}/during`)).err).toContain(
      'lockstep time rewind',
    );
    await cluster.run(`snapshot restore -rewind-time ${cluster.directory}/during`);
    await cluster.waitForValidCertificate(root);
    expect([await cluster.accepts(misdated), await cluster.accepts(spentLater)]).toEqual([true, false]);
    expect(await cluster.accepts(await createToken(cluster, '-use-limit=1'))).toBe(true);
    cluster.first.advance(hourMs);
    expect(await cluster.accepts(misdated)).toBe(false);
  });

  test('of 100 years does not bring back a secret ID whose use a restore has lost', async () => {
    await using cluster = await openClockCluster(1);
    await cluster.run('auth enable approle');
    await cluster.run('write auth/approle/role/web role_id=web secret_id_num_uses=1');
    const secretId = await cluster.run('write -f -field=secret_id auth/approle/role/web/secret-id');
    const login = `write auth/approle/login role_id=web secret_id=${secretId}`;
    const file = `${cluster.directory}/unused`;
    for (const line of [`snapshot save ${file}`, login, `snapshot restore ${file}`]) await cluster.run(line);
    await restartWithError(cluster, 100 * yearMs);
    cluster.setClocks(0);
    await cluster.rewind();
    expect((await cluster.tryRun(login)).err).toContain('invalid');
  });

  test('stays corrected on a node that misses the rewind and installs a Raft snapshot', async () => {
    await using cluster = await openClockCluster(3);
    await restartWithError(cluster, 9 * hourMs);
    cluster.setClocks(0);
    const [running, late] = [cluster.nodes.slice(0, 2), cluster.nodes[2]!];
    await late.stop();
    await waitUntil(async () => (await cluster.tryRun('secrets list')).code === 0);
    await cluster.rewind();
    for (const node of running) expect((await node.call('PUT', 'sys/storage/raft/compact')).status).toBe(200);
    await cluster.restart([late]);
    expect(late.logged).toContain('snapshot-installed');
    // Apply sets the creation time, so the node would diverge if it lacked the offset.
    await cluster.run('secrets enable -path=app kv-v2');
    const created = await cluster.run('kv put -field=created_time app/a b=c');
    expect(Math.abs(Date.parse(created) - Date.now())).toBeLessThan(hourMs);
    expect((await late.call('GET', 'app/metadata/a')).body['data']).toMatchObject({ created_time: created });
  });

  test("cannot be imposed on the cluster from one voter's machine, or by clocks that were reset", async () => {
    await using cluster = await openClockCluster(3);
    cluster.first.clockErrorMs = -yearMs;
    expect(await cluster.rewind()).toContain('Nothing was changed');
    cluster.setClocks(hourMs - Date.now());
    await expect(cluster.rewind()).rejects.toThrow("the voters' clocks show 1970-01-01");
  });
});
