import { type CommandValue, shell, words } from '@lockstep/contract/command-line';
import type { GlobalOptions } from '../connection/settings.ts';

/**
 * Formats a command for the user to run next. It repeats the options with which she selected the cluster, because it
 * would otherwise act on her default one.
 *
 * @param name - For example `kv rollback`.
 * @param args - A string is an operand. Write an option with the `words` template.
 */
export function formatSuggestedCommand(name: string, options: GlobalOptions, args: CommandValue): string {
  const { context, address, caCert, namespace, ns } = options;
  const selection = Object.entries({ context, address, 'ca-cert': caCert, namespace: ns ?? namespace }).flatMap(
    ([option, value]) => (value === undefined ? [] : words`--${option}=${value}`),
  );
  return shell`lockstep ${name.split(' ')} ${selection} ${args}`;
}
