import { profileCategories } from './parts.ts';
import type { CpuFractionByCategory } from './sum-by-category.ts';

export interface ProcessCpuTime {
  readonly name: string;
  /** CPU seconds by thread name. `main` is the JavaScript thread. */
  readonly threads: ReadonlyMap<string, number>;
  readonly shares: CpuFractionByCategory;
}

/** Returns CPU microseconds per request, by process and category. Omits values that round to zero. */
export function computeCpuBreakdown(
  processes: readonly ProcessCpuTime[],
  requestCount: number,
): { readonly [process: string]: { readonly [part: string]: number } } {
  const toMicrosPerRequest = (seconds: number): number => Math.round((seconds * 1e7) / Math.max(1, requestCount)) / 10;
  return Object.fromEntries(
    processes.map(({ name, threads, shares }) => {
      const main = threads.get('main') ?? Number.NaN;
      const rows = profileCategories.map((part) => [part, toMicrosPerRequest(main * (shares.get(part) ?? 0))] as const);
      const others = [...threads].filter(([kind]) => kind !== 'main');
      const all = [
        ...rows,
        ...others.map(([kind, seconds]) => [`thread ${kind}`, toMicrosPerRequest(seconds)] as const),
      ];
      return [name, Object.fromEntries(all.filter(([, microseconds]) => microseconds > 0))];
    }),
  );
}
