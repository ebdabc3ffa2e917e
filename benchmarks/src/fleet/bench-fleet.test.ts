import { BenchmarkArgs } from '@lockstep/test/support/benchmark-args';
import { expect, test } from 'vitest';
import { fleetBenchmark } from './bench-fleet.ts';

const positive = expect.toSatisfy((value: number) => value > 0);

test('counts the work of a light host and a real agent', async () => {
  const args = new BenchmarkArgs({ processes: '1', hosts: '2', agents: '1', seconds: '2', interval: '1' });
  let text = '';
  const result = await fleetBenchmark.run(
    args,
    () => undefined,
    (line) => (text += line),
  );
  expect(result).toMatchObject({
    summary: {
      start_cpu_ms: positive,
      start_requests: positive,
      start_connections: positive,
      rest_cores: positive,
      subscribed_cores: positive,
      idle_cores: positive,
      poll_audit_bytes: positive,
      rest_audit_gb_per_day: positive,
    },
    cold_start: {
      items_per_host: positive,
      state_reads_per_host: positive,
      keys_written_per_host: positive,
      uses_per_host: positive,
      log_entries_per_host: positive,
      audit_kb_per_host: positive,
      generator_cpu_ms_per_host: positive,
      svids: 20,
    },
    steady: { polls: positive, svids: 0 },
    killed_leader: { is_complete: true, elections: positive },
    taint: { start_requests_per_host: 0, reporters: 2, svids: 20 },
    start_curve: expect.arrayContaining([{ seconds: positive, hosts: 2 }]),
  });
  expect(text).toMatch(/^Expired credentials( +0){5}$/m);
  expect(text).toMatch(/^starting sys\/events\/subscribe\/\* 101 +2( +0){4}$/m);
  expect(text).toMatch(/ s \|#{50}\| 2$/m);
  expect(text).not.toMatch(/NaN|undefined/);
});
