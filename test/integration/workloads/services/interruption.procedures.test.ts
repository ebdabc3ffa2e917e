import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { getAt } from '../../../support/get-at.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { createTeam, job, listServiceObjects, logInAsJob, prepareNamespace, rule } from './team.fixture.ts';

const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'a.example.com', format: 'pem' } };

test('a kill of the leader leaves all derived objects of a service or none', async () => {
  await using cluster = await TestCluster.start({ nodes: 3 });
  const connect = async (): Promise<TestClient> => (await cluster.waitForLeader()).client;
  await prepareNamespace(await connect());
  await createTeam(await connect(), 'shop', rule('pki/issue/web', 'update'));
  for (let round = 0; round < 4; round++) {
    const leader = await cluster.waitForLeader();
    const root = leader.client;
    await root.write(`sys/services/job-${round}`, { owner: 'shop', runs_on: job });
    const revoked = await logInAsJob(root, `job-${round}`);
    await root.send('DELETE', `sys/services/job-${round}`);
    let responses = 0;
    const killing = Promise.withResolvers<void>();
    const churn = async (writer: number): Promise<never> => {
      for (let step = 0; ; step++) {
        const path = `sys/services/s-${round}-${writer}-${Math.floor(step / 3)}`;
        // Create a service, move it, and delete every second one.
        if (step % 6 === 5) await root.call('DELETE', path);
        else
          await root.call('POST', path, {
            body: { owner: 'shop', runs_on: step % 3 === 0 ? job : { hosts: 'web' }, files },
          });
        if (++responses === 15 + 7 * round) killing.resolve();
      }
    };
    const writers = Promise.allSettled([0, 1, 2].map(churn));
    await Promise.race([killing.promise, writers]);
    await leader.process.kill();
    await writers;
    await leader.start();

    const admin = await connect();
    const found = await listServiceObjects(admin);
    const expected: unknown[] = [];
    const hosted: unknown[] = [];
    for (const path of found.filter((one) => one.startsWith('sys/services/'))) {
      const service = await admin.read(path);
      expected.push(path, getAt(service, 'derived'));
      if (getAt(service, 'runs_on.hosts') === 'web') hosted.push(getAt(service, 'name'));
    }
    const group = [
      'sys/host-groups/web',
      ...['sys/policies/acl', 'auth/approle/role', 'spiffe/role'].map((one) => `${one}/hosts-web`),
    ];
    expect(found).toEqual([...expected.flat(), ...group].map(String).sort());
    expect(await admin.read('spiffe/role/hosts-web', 'data.allowed_workloads')).toEqual(hosted);
    expect(await admin.with({ token: revoked.token }).status('GET', 'auth/token/lookup-self')).toBe(403);
  }
});
