import type { Client } from '@lockstep/client/client';
import { expect, test } from 'vitest';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { openFailoverClient, openNodeClient, transports } from '../../support/pki-cluster.ts';
import { requireStringField } from '../../support/require-string-field.ts';

async function createToken(client: Client, idempotencyKey: string): Promise<string> {
  const outcome = await client.request('write', 'auth/token/create', {}, { idempotencyKey });
  if (outcome.kind !== 'applied') throw new Error(outcome.message);
  return requireStringField(outcome.auth ?? {}, 'client_token');
}

test('an attempt that waited at a paused node does not revoke the token of its retry', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true });
  const leader = await cluster.waitForLeader();
  const paused = cluster.nodes.find((node) => node !== leader) ?? leader;
  using stack = new DisposableStack();
  const keep = (client: Client): Client => stack.adopt(client, () => client.close());
  // The client sends one call by itself, and two concurrent calls in a batch.
  const cases = transports.flatMap((transport) =>
    [['alone'], ['batch-1', 'batch-2']].map((names) => ({
      client: keep(openFailoverClient(cluster, [paused, leader], transport, { deadlineMs: 120_000 })),
      names: names.map((name) => `${transport}-${name}`),
    })),
  );
  const createAll = (round: string): Promise<(readonly [string, string])[]> =>
    Promise.all(
      cases.flatMap(({ client, names }) =>
        names.map(async (name) => [name, await createToken(client, `${round}-${name}`)] as const),
      ),
    );
  await createAll('connect');

  paused.process.pause();
  const tokens = await createAll('paused').finally(() => paused.process.resume());
  // These retries take the same steps as the earlier attempts, and start after them.
  const resumed = keep(openNodeClient(cluster, paused, 'http'));
  for (let count = 0; count < 5; count++) await createToken(resumed, 'resumed');

  const revoked: string[] = [];
  for (const [name, token] of tokens)
    if ((await resumed.request('read', 'auth/token/lookup-self', undefined, { token })).kind !== 'applied')
      revoked.push(name);
  expect(revoked).toEqual([]);
});
