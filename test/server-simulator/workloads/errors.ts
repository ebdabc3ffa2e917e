// Invariants: no request meets a bug or fails only because others ran beside it, and no background task fails.
import type { Workload } from '../workload.ts';

export const workload: Workload = {
  isAlways: true,
  setUp: async ({ events, cluster, fail }) => {
    events.on('response', ({ operation, path }, { code, errors }) => {
      if (code === 'internal' || code === 'contended') fail(`error/${code}`, `${operation} ${path}: ${errors?.join()}`);
    });
    cluster.events.on('log', (line) => {
      const { level, event } = JSON.parse(line);
      // A task rightly reports a full disk, and runs again later.
      if (line.includes('the disk is almost full')) return;
      if (level === 'error' && /fault|failed|corrupt|differ/.test(event)) fail(`error/${event}`, line);
    });
    return {};
  },
};
