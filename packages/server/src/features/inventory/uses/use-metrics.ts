import { Counter, Gauge, type Registry } from 'prom-client';
import type { UseQueue } from '../../../request/inventory/use-queue.ts';
import type { UseWriter } from './use-writer.ts';

/** Registers the metrics of a node's recording of uses. */
export function registerUseMetrics(registry: Registry, writer: UseWriter, queue: UseQueue): void {
  const registers = [registry];
  const counters = [
    ['lockstep_uses_written_total', 'Uses that this node wrote to the access inventory', (): number => writer.written],
    [
      'lockstep_uses_dropped_total',
      'Uses that this node dropped from the access inventory',
      (): number => queue.dropped,
    ],
  ] as const;
  for (const [name, help, read] of counters) {
    const collect = (): void => {
      counter.reset();
      counter.inc(read());
    };
    const counter: Counter = new Counter({ name, help, registers, collect });
  }
  const gauge: Gauge = new Gauge({
    name: 'lockstep_uses_queued',
    help: 'Uses that wait on this node; one with long names counts as several',
    registers,
    collect: () => gauge.set(queue.units),
  });
}
