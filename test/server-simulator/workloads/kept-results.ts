// Invariant: each login or permission that a delivery reuses equals the one that the node would compute now.
// See `server/features/workloads/delivery/caches.ts`.
import { subscribe } from 'node:diagnostics_channel';
import type { Workload } from '../workload.ts';

interface Lookup {
  readonly key: string;
  /** Undefined if the cache has no current result. */
  readonly kept: object | undefined;
  readonly compute: () => object;
}

/** The times of the check itself, the remembered tags, and an engine's code. */
const ignoredFields = new Set(['timeMs', 'nowMs', 'expiresMs', 'macs', 'engine', 'routes']);
const differences: string[] = [];

// platform/patches.ts publishes to this channel.
subscribe('simulation.kept-result', (message) => {
  const { key, kept, compute } = message as Lookup;
  if (kept === undefined) return;
  const old = describe(() => kept);
  const fresh = describe(compute);
  if (old !== fresh) differences.push(`${key}: kept ${old}, but computed ${fresh}`);
});

function describe(compute: () => object): string {
  try {
    // A step of the clock makes a result unfit for reuse, but changes nothing else.
    return JSON.stringify({ ...compute(), isReusable: true }, (name, value) =>
      ignoredFields.has(name) ? undefined : value,
    );
  } catch (error) {
    return String(error);
  }
}

export const workload: Workload = {
  isAlways: true,
  setUp: ({ fail }) => {
    differences.length = 0;
    const check = (): void => {
      for (const difference of differences.splice(0)) fail('delivery/kept-result', difference);
    };
    return Promise.resolve({ check, finish: check });
  },
};
