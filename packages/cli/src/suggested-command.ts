import type { GlobalOptions } from './settings.ts';
import { quoteForShell } from './shell-quote.ts';

/**
 * Formats a command for the user to run next. It repeats the options with which she selected the cluster, because it
 * would otherwise act on her default one.
 *
 * @param name - For example `kv rollback`.
 */
export function formatSuggestedCommand(name: string, options: GlobalOptions, args: readonly string[]): string {
  const { context, address, caCert, namespace, ns } = options;
  const selection = Object.entries({ context, address, 'ca-cert': caCert, namespace: ns ?? namespace }).flatMap(
    ([option, value]) => (value === undefined ? [] : `--${option}=${value}`),
  );
  return `lockstep ${name} ${[...selection, ...args].map(quoteForShell).join(' ')}`;
}
