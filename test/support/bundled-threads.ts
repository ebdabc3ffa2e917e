import { existsSync } from 'node:fs';
import { createRequire, syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import threads from 'node:worker_threads';
import { getEntryName } from '../../scripts/bundle/entry-name.ts';

const { acquireBundle }: { readonly acquireBundle: () => string | undefined } = createRequire(import.meta.url)(
  '../../scripts/bundle/checkout-bundles.cjs',
);

/**
 * Starts the storage threads and request workers of in-process nodes from the checkout's bundle, if that is current.
 * It builds no bundle, which would take longer than a single test file gains.
 */
export function useBundledThreads(): void {
  let bundle: string | undefined;
  const findEntry = (main: unknown): unknown => {
    // A thread of the task pool loads the source modules that its callers name.
    if (!(main instanceof URL) || !/\/packages\/(storage|server\/src\/node)\//.test(main.href)) return main;
    bundle ??= acquireBundle();
    const entry = bundle && join(bundle, `${getEntryName(fileURLToPath(main))}.cjs`);
    return entry !== undefined && existsSync(entry) ? entry : main;
  };
  threads.Worker = new Proxy(threads.Worker, {
    construct: (Worker, [main, options], target) => Reflect.construct(Worker, [findEntry(main), options], target),
  });
  syncBuiltinESMExports();
}
