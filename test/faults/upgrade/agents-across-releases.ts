// Runs the agent of one release against the server of another, with the commands that an operator uses.
import assert from 'node:assert/strict';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { canLogIn } from './application.ts';
import type { Build, ScenarioOptions } from './builds.ts';
import { declareServices, Host } from './host.ts';

/** Pairs the previous release's agent and server with this tree's. */
export async function runAgentsAcrossReleases({
  previous,
  current,
  directory,
  report,
}: ScenarioOptions): Promise<void> {
  for (const [folder, agent, server] of [
    ['old-agent', previous, current],
    ['old-server', current, previous],
  ] as const) {
    await followHost(agent, server, join(directory, folder));
    report(`the agent of ${agent.name} works with the server of ${server.name}`);
  }
}

/** Enrolls a host, delivers its services, changes a secret, revokes an account and removes the host. */
async function followHost(agent: Build, server: Build, directory: string): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const cluster = resources.use(await TestCluster.start({ directory, hasTls: true, program: server.program }));
  const postgresql = resources.adopt(await startPostgresql(), (one) => one.stop());
  const node = cluster.first;
  await declareServices(node, postgresql);

  const host = resources.use(new Host(join(directory, 'web-1')));
  await host.enroll(node, { inviter: server, agent });
  await host.restart(agent, node);
  for (const service of ['orders', 'mail']) assert.equal(host.readVariable(service, 'API_KEY'), 'first');
  const svid = new X509Certificate(host.read('mail', 'svid.pem'));
  assert(svid.checkPrivateKey(createPrivateKey(host.read('mail', 'svid.key'))));
  const firstAccount = host.account;
  assert(await canLogIn(postgresql, firstAccount));
  const readAsService = (token: string): Promise<number> =>
    node.client.status('GET', 'secret/data/shop/api', { token });
  assert.equal(await readAsService(host.read('orders', 'token').trim()), 200);

  await node.client.write('secret/data/shop/api', { data: { key: 'second' } });
  for (const service of ['orders', 'mail'])
    await waitUntil(() => host.readVariable(service, 'API_KEY') === 'second', `${service} has the changed secret`);
  // The polls would hide a refused subscription or report.
  await waitUntil(() => host.logged.includes('subscribed to changes'), 'the agent subscribes');
  assert.doesNotMatch(host.logged, /\bwarn\b/i);

  await node.client.write('sys/leases/revoke-prefix/database/creds/orders', {});
  await waitUntil(() => host.account.user !== firstAccount.user, 'the agent replaces the revoked account');
  await waitUntil(async () => !(await canLogIn(postgresql, firstAccount)), 'the revoked account is dropped');
  const secondAccount = host.account;
  assert(await canLogIn(postgresql, secondAccount));

  const token = host.read('orders', 'token').trim();
  await node.client.write('sys/hosts/groups/web/remove', { name: 'web-1' });
  await waitUntil(async () => (await readAsService(token)) === 403, "the service's token is revoked");
  await waitUntil(async () => !(await canLogIn(postgresql, secondAccount)), "the removed host's account is dropped");
  await waitUntil(() => host.logged.includes('removed or contained'), 'the agent notices its removal');
}
