import { generateKeyPairSync } from 'node:crypto';
import { TimeMs } from '@lockstep/contract/ids';
import { afterAll, assert, expect, test } from 'vitest';
import { requestDeadlineMs, slowWorkerTaskQueueMax, workerTaskQueueMax } from '@lockstep/server/limits';
import { openRestoreTestNode } from '../../support/restoring-node.fixture.ts';
import { WorkerPool, workerThreadsMax } from '@lockstep/server/offload/worker-pool';
import { resolveMount } from '@lockstep/server/request/routing/resolve-mount';
import { integer, sequence } from '@lockstep/x509/der';
import { loadSigningKey, selectSignatureAlgorithm, signDer } from '@lockstep/x509/sign-der';
import { signDerOffloaded } from '@lockstep/x509/sign-offloaded';
import { rootScope } from '@lockstep/server/request/scope';

const offload = new WorkerPool();
afterAll(() => offload.close());
const { signal } = new AbortController();
const module = new URL('data:text/javascript,export const pass = (gate) => gate && Atomics.wait(gate, 0, 0)');
const closedGate = (): Int32Array => new Int32Array(new SharedArrayBuffer(4));
const quick = { module, exportName: 'pass', argument: undefined };

test('slow tasks leave a worker for other work', async () => {
  const gate = closedGate();
  const slow = ['a', 'b'].map((client) => offload.runSlow({ ...quick, argument: gate }, client, signal));
  await offload.run(quick);
  expect(offload.waitingCount).toBe(1);
  Atomics.store(gate, 0, 1);
  Atomics.notify(gate, 0);
  await Promise.all(slow);
});

test('an RSA key signs in a worker thread while long tasks occupy the other workers', async () => {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
  const key = loadSigningKey({ type: 'rsa', bits: 2048, pkcs8: privateKey.export({ type: 'pkcs8', format: 'der' }) });
  const body = sequence(integer(1));
  const algorithm = selectSignatureAlgorithm(key.record);
  const gate = closedGate();
  const long = Array.from({ length: workerThreadsMax }, () => offload.run({ ...quick, argument: gate }));
  const signed = Array.from({ length: workerThreadsMax + 1 }, () =>
    signDerOffloaded({ offload: (work) => offload.run(work) }, body, key, algorithm),
  );
  expect(offload.waitingCount).toBe(1);
  // PKCS #1 v1.5 signatures are deterministic.
  for (const der of await Promise.all(signed)) expect(der).toEqual(signDer(body, key, algorithm));
  Atomics.store(gate, 0, 1);
  Atomics.notify(gate, 0);
  await Promise.all(long);
});

test('a client that fills the slow queue is refused, and another client gets its turn', async () => {
  const order: string[] = [];
  const submit = (client: string): Promise<number> =>
    offload.runSlow(quick, client, signal).then(
      () => order.push(client),
      () => order.push(`${client} refused`),
    );
  await Promise.all([...Array.from({ length: slowWorkerTaskQueueMax + 1 }, () => submit('greedy')), submit('other')]);
  expect(order.slice(0, 4)).toEqual(['greedy refused', 'greedy', 'greedy', 'other']);
});

test('a tenant that fills the queue is refused, and another tenant gets its turn', async () => {
  const order: string[] = [];
  const submit = (tenant: string): Promise<number> =>
    offload.run(quick, undefined, tenant).then(
      () => order.push(tenant),
      () => order.push(`${tenant} refused`),
    );
  const greedy = Array.from({ length: workerTaskQueueMax + workerThreadsMax }, () => submit('greedy'));
  await Promise.all([...greedy, submit('other')]);
  expect(order[0]).toBe('greedy refused');
  expect(order.slice(0, workerTaskQueueMax / 2)).toContain('other');
});

test('a waiting slow task is dropped when its client has gone', async () => {
  const client = new AbortController();
  const tasks = [1, 2].map(() => offload.runSlow(quick, 'a', client.signal));
  client.abort();
  expect(await Promise.allSettled(tasks)).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'deadline-exceeded' } },
  ]);
});

test('a waiting slow task is refused at its deadline, and never runs', async ({ onTestFinished }) => {
  const { node, close } = await openRestoreTestNode();
  onTestFinished(close);
  const mount = resolveMount(node.runtime, rootScope, 'read', 'secret/data/a');
  assert(mount !== undefined);
  const options = { mount, signal, now: TimeMs(0), caller: undefined, presentedToken: undefined, from: undefined };
  const run = (ms: number, argument?: Int32Array): Promise<unknown> =>
    node.runtime
      .createCall({ ...options, deadline: performance.now() + ms })
      .offload({ ...quick, argument, isSlow: true });
  const gate = closedGate();
  const neverOpened = closedGate();
  const running = run(requestDeadlineMs, gate);
  await expect(run(0, neverOpened)).rejects.toMatchObject({ code: 'deadline-exceeded' });
  Atomics.store(gate, 0, 1);
  Atomics.notify(gate, 0);
  await Promise.all([running, run(requestDeadlineMs)]);
});
