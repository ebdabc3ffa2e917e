import { openFailoverClient, transports } from '../../support/pki-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { defineAgent, defineLibraryClient, defineRun, findWrongWrites, listRoute } from './clients.ts';
import { Site } from './site.ts';

const deliveryMs = 15_000;

/**
 * Goes from three nodes to five and back, and then replaces every node with one at a new address. The clients are
 * configured with only the first three addresses. Returns the failures, which include every error of a client.
 */
export async function runResize(report: (line: string) => void): Promise<readonly string[]> {
  await using site = await Site.start();
  const admin = openFailoverClient(site.cluster, site.cluster.nodes, 'http');
  const context = { site, admin, intervalMs: 20, writes: new Map() };
  const kinds = [
    ...transports.flatMap((transport) =>
      (['read', 'keyed'] as const).map((load) => defineLibraryClient(transport, listRoute, load)),
    ),
    defineAgent(listRoute, deliveryMs),
    defineRun(listRoute, deliveryMs),
  ];
  const clients = await Promise.all(
    kinds.map(async ({ name, start }) => ({ name, ...(await start(context, name.replaceAll(' ', '-'))) })),
  );
  const finishStep = async (): Promise<void> => {
    const nowMs = performance.now();
    await waitUntil(() => clients.every(({ samples }) => samples.some(({ startMs }) => startMs > nowMs)));
    report((await (await site.cluster.waitForLeader()).listMembers()).join(', '));
  };
  const retire = async (at: number): Promise<void> => {
    const node = site.getNode(at);
    // Every second node leaves as the leader.
    if (at % 2 === 0) await site.moveLeadership(node);
    await node.data('POST', 'sys/cluster/leave');
    await node.stop();
    await finishStep();
  };

  for (const at of [3, 4]) await site.addVoter(at);
  await finishStep();
  for (const at of [3, 4]) await retire(at);
  for (const at of [0, 1, 2]) {
    await site.addVoter(5 + at);
    await retire(at);
  }
  await finishStep();
  await Promise.all(clients.map(({ stop }) => stop()));

  const failures = clients.flatMap(({ name, samples }) => {
    const errors = samples.flatMap(({ error }) => error ?? []);
    const slowestMs = Math.round(Math.max(...samples.map(({ startMs, endMs }) => endMs - startMs)));
    report(`${name}: ${samples.length} operations, ${errors.length} errors, slowest ${slowestMs} ms`);
    return [...new Set(errors)].map((error) => `${name}: ${error}`);
  });
  failures.push(...(await findWrongWrites(context).catch((error: unknown) => [String(error)])));
  admin.close();
  return failures;
}
