import { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';
import { expect, test } from 'vitest';
import { fleetBenchmark } from './bench-fleet.ts';

const run = async (values: { readonly [name: string]: string }): Promise<object> =>
  await fleetBenchmark.run(
    new BenchmarkArgs({ processes: '1', seconds: '1', ...values }),
    () => undefined,
    () => undefined,
  );
const positive = expect.toSatisfy((value: number) => value > 0);

test('rejects the options of both kinds of fleet together', async () => {
  await expect(run({ groups: '2', readers: '10' })).rejects.toThrow('--groups and --readers exclude each other');
});

test.each([
  ['enrolled hosts', { hosts: '2', groups: '2' }],
  ['agents without services', { agents: '2' }],
])('counts the work of %s', async (_, values) => {
  const counts = {
    items: positive,
    http_requests: positive,
    connections_opened: positive,
    log_entries: positive,
    audit_bytes: positive,
  };
  expect(await run(values)).toMatchObject({
    cold_start: { ...counts, items_per_host: positive, connections_open: positive },
    taint: { reporters: 2, expired_svids: 0, expired_credentials: 0 },
  });
});
