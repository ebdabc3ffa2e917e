import type { Client, Outcome } from '@lockstep/client/client';
import { expect, test } from 'vitest';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { openFailoverClient, openNodeClient, transports } from '../../../support/pki-cluster.ts';
import { requireStringField } from '../../../support/require-string-field.ts';

async function createToken(client: Client, name: string): Promise<{ name: string; token: string; address: string }> {
  const outcome = await client.request('write', 'auth/token/create', {}, { idempotencyKey: name });
  if (outcome.kind !== 'applied') throw new Error(outcome.message);
  return { name, token: requireStringField(outcome.auth ?? {}, 'client_token'), address: outcome.address };
}

/** Concurrent calls share a batch. A write without a key waits for the paused node, so its batch is never cancelled. */
const callGroups = [['alone'], ['first', 'second'], ['with-read', 'read'], ['with-keyless', 'keyless']];

test('an attempt that waited at a paused node does not revoke the token of its retry', async () => {
  await using cluster = await TestCluster.start({ nodes: 3, hasTls: true });
  const leader = await cluster.waitForLeader();
  const paused = cluster.nodes.find((node) => node !== leader) ?? leader;
  using stack = new DisposableStack();
  const keep = (client: Client): Client => stack.adopt(client, () => client.close());
  const keyless: Promise<Outcome>[] = [];
  const calls = transports.flatMap((transport) =>
    callGroups.flatMap((names) => {
      const client = keep(openFailoverClient(cluster, [paused, leader], transport, { deadlineMs: 120_000 }));
      return names.map((name) => async (round: string) => {
        if (name === 'read') await client.request('read', 'auth/token/lookup-self');
        else if (name === 'keyless')
          keyless.push(client.request('write', 'auth/token/create', {}, { idempotencyKeys: 'none' }));
        else return [await createToken(client, `${round}-${transport}-${name}`)];
        return [];
      });
    }),
  );
  const callAll = async (round: string) => (await Promise.all(calls.map((call) => call(round)))).flat();
  for (const { address } of await callAll('connect')) expect([paused.grpc, paused.http]).toContain(address);
  await Promise.all(keyless);

  paused.process.pause();
  const tokens = await callAll('paused').finally(() => paused.process.resume());
  // A write without a key stays with the paused node. Its outcome is unknown if the pause outlasts gRPC's keepalive.
  const dropped = `no response from ${paused.grpc}: Connection dropped`;
  for (const outcome of await Promise.all(keyless)) {
    const result = outcome.kind === 'applied' ? outcome.address : outcome.message;
    expect([paused.grpc, paused.http, dropped]).toContain(result);
  }
  // These retries take the same steps as the earlier attempts, and start after them.
  const resumed = keep(openNodeClient(cluster, paused, 'http'));
  for (let count = 0; count < 5; count++) await createToken(resumed, 'resumed');

  const failures: string[] = [];
  for (const { name, token } of tokens) {
    const outcome = await resumed.request('read', 'auth/token/lookup-self', undefined, { token });
    if (outcome.kind !== 'applied') failures.push(`${name}: ${outcome.message}`);
  }
  expect(failures).toEqual([]);
});
