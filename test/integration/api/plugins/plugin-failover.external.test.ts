import type { ScriptedPlugin, ScriptStep } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';
import {
  countPoints,
  getInstancePid,
  isAlive,
  PluginDirectory,
  runScript,
  waitForPoint,
} from './scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
afterAll(() => directory[Symbol.dispose]());

describe('three nodes with request workers', () => {
  let cluster: TestCluster;
  let plugin: ScriptedPlugin;

  beforeAll(async () => {
    cluster = await TestCluster.start({ nodes: 3, workers: 1, settings: directory.settings });
    plugin = await directory.mount(cluster.first, 'acme');
  });
  afterAll(() => cluster.close());

  async function findRoles(): Promise<{ readonly leader: TestNode; readonly follower: TestNode }> {
    const leader = await cluster.waitForLeader();
    return { leader, follower: cluster.nodes.find((node) => node !== leader && node.isRunning) ?? leader };
  }

  /** Waits until an instance other than `oldPid` has rolled back the remaining WAL entries. */
  async function waitForNewInstance(oldPid: number): Promise<void> {
    const hasRolledBack = (): boolean =>
      getInstancePid(plugin) !== oldPid &&
      plugin.listEvents().some(({ point, pid }) => point === 'rollback' && pid === getInstancePid(plugin));
    await waitUntil(hasRolledBack, 'a new instance');
  }

  it('serves every node from one instance, and audits on the node that received the request', async () => {
    const pids = await Promise.all(
      cluster.nodes.map(async (node) => (await node.data('GET', `acme/echo/${node.name}`))['pid']),
    );
    expect(pids).toEqual([1, 2, 3].map(() => getInstancePid(plugin)));
    expect(cluster.nodes.map((node) => [...new Set(node.audited.match(/(?<="path":"acme\/echo\/)[\w-]+/g))])).toEqual(
      cluster.nodes.map(({ name }) => [name]),
    );
    expect((await cluster.first.data('GET', 'sys/plugins/status'))['nodes']).toMatchObject([
      { missing: [] },
      { missing: [] },
      { missing: [] },
    ]);
  });

  it('issues, renews and revokes many leases and logins through a follower', async () => {
    const { follower } = await findRoles();
    const issued = await Promise.all(Array.from({ length: 80 }, () => follower.call('GET', 'acme/creds/many')));
    expect([new Set(issued.map(({ status }) => status)), plugin.listUsers().length]).toEqual([new Set([200]), 80]);
    expect(await runScript(follower, 'acme', [{ do: 'list', key: 'wal/' }])).toEqual([[]]);
    await follower.data('PUT', 'sys/leases/renew', { lease_id: issued[0]?.body['lease_id'] });
    await follower.data('PUT', 'sys/leases/revoke-prefix/acme/creds', { sync: true });
    expect(plugin.listUsers()).toEqual([]);
    await directory.mount(follower, 'corp', { type: 'auth' });
    const { body } = await follower.call('POST', 'auth/corp/login/ann', { token: '', body: { password: 'correct' } });
    const token = Object(body['auth']).client_token;
    expect((await follower.call('POST', 'auth/token/renew-self', { token, body: {} })).status).toBe(200);
    await follower.data('DELETE', 'sys/auth/corp');
  });

  it.each(['wal-written', 'user-created', 'wal-deleted'])(
    'leaves no user if the leader is killed at %s',
    async (point) => {
      const { leader, follower } = await findRoles();
      const oldPid = getInstancePid(plugin);
      const before = countPoints(plugin, point);
      const release = plugin.hold(point);
      const responses = Promise.all([1, 2, 3].map(() => follower.call('GET', 'acme/creds/lost')));
      await waitForPoint(plugin, point, before + 3);
      await leader.process.kill();
      expect((await responses).map(({ status }) => status)).toEqual([409, 409, 409]);
      await waitUntil(() => !isAlive(oldPid), 'the plugin to end with its node');
      release();
      await waitForNewInstance(oldPid);
      expect(plugin.listUsers()).toEqual([]);
      await leader.start();
    },
  );

  it('leaves no user if only the plugin dies after it has deleted its WAL entry', async () => {
    const { follower } = await findRoles();
    const oldPid = getInstancePid(plugin);
    const before = countPoints(plugin, 'wal-deleted');
    const release = plugin.hold('wal-deleted');
    const response = follower.call('GET', 'acme/creds/lost');
    await waitForPoint(plugin, 'wal-deleted', before + 1);
    process.kill(oldPid, 'SIGKILL');
    release();
    expect((await response).status).toBe(409);
    await waitForNewInstance(oldPid);
    expect(plugin.listUsers()).toEqual([]);
  });

  it('refuses each storage call of an instance whose leader was paused and replaced', async () => {
    const { leader, follower } = await findRoles();
    await follower.data('POST', 'acme/data/kept', { by: 'first' });
    const oldPid = getInstancePid(plugin);
    const release = plugin.hold('deposed');
    const calls: readonly ScriptStep[] = [
      { do: 'put', key: 'data/kept', value: '{"by":"deposed"}' },
      { do: 'put', key: 'data/added', value: '{}' },
      { do: 'delete', key: 'data/kept' },
    ];
    const scripts = calls.map((step) =>
      runScript(leader, 'acme', [{ do: 'point', key: 'deposed' }, step, { do: 'point', key: 'called' }]).catch(
        () => undefined,
      ),
    );
    await waitForPoint(plugin, 'deposed', calls.length);
    leader.process.pause();
    await waitForNewInstance(oldPid);
    // The old leader may append each call to its own log before it steps down. It learns of a call's failure only when
    // the new leader's log reaches that index, and it stops its instance after three seconds in any case.
    for (const step of calls) await follower.data('POST', 'cubbyhole/filler', { step: step.do });
    release();
    leader.process.resume();
    await waitForPoint(plugin, 'called', calls.length);
    for (const results of await Promise.all(scripts))
      expect(results).toEqual([null, { error: expect.any(String) }, null]);
    expect([await follower.data('LIST', 'acme/data'), await follower.data('GET', 'acme/data/kept')]).toEqual([
      { keys: ['kept'] },
      { by: 'first' },
    ]);
    await expect.poll(() => isAlive(oldPid)).toBe(false);
  });

  it('loses no acknowledged write and misreports none, with leader changes during all storage calls', async () => {
    const progress = { isDone: false };
    const statuses = new Map<string, number>();
    const work = async (node: TestNode): Promise<void> => {
      for (let count = 0; !progress.isDone; count++) {
        const key = `${node.name}-${count}`;
        statuses.set(key, (await node.call('POST', `acme/data/churn/${key}`, { body: {} })).status);
        await node.call('LIST', 'acme/data/churn');
        await node.call('GET', 'acme/creds/churn');
      }
    };
    const workers = Promise.all(cluster.nodes.map(work));
    for (let round = 0; round < 4; round++) {
      const oldPid = getInstancePid(plugin);
      const size = statuses.size;
      await waitUntil(() => statuses.size > size + 6, 'some writes');
      await (await cluster.waitForLeader()).data('PUT', 'sys/step-down');
      await waitForNewInstance(oldPid);
    }
    progress.isDone = true;
    await workers;
    const stored = new Set<string>(Object((await cluster.first.data('LIST', 'acme/data/churn'))['keys']));
    const isWrong = ([key, status]: readonly [string, number]): boolean =>
      ![409, 500].includes(status) && stored.has(key) !== (status === 204);
    expect([...statuses].filter(isWrong)).toEqual([]);
    await cluster.first.data('PUT', 'sys/leases/revoke-prefix/acme/creds', { sync: true });
    await cluster.first.data('POST', 'sys/plugins/reload/backend', { plugin: 'acme' });
    await expect.poll(() => plugin.listUsers()).toEqual([]);
  });
});

it("refuses a plugin's writes while the standby region is down, until the mount waives that", async () => {
  await using cluster = await TestCluster.start({
    regions: ['east', 'west'],
    isInProcess: true,
    settings: directory.settings,
  });
  const primary = await cluster.waitForLeader();
  await directory.mount(primary, 'regional');
  await primary.data('POST', 'regional/data/replicated', {});
  await cluster.getNode(1).stop();
  await expect(primary.data('POST', 'regional/data/first', {})).rejects.toThrow(/standby region/);
  await expect(primary.data('POST', 'regional/data/second', {})).rejects.toThrow(/plugin_waits_for_standby=false/);
  expect((await primary.call('GET', 'regional/data/second')).status).toBe(404);
  await primary.data('POST', 'sys/mounts/regional/tune', { plugin_waits_for_standby: false });
  await primary.data('POST', 'regional/data/second', { is: 'stored' });
  expect(await primary.data('GET', 'regional/data/second')).toEqual({ is: 'stored' });
});
