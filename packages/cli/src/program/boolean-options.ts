import type { Command } from 'commander';

/**
 * Converts the forms of a Boolean option that Go's `flag` package accepts, and Commander does not: `--orphan=true` and
 * `--orphan=false` for a switch, and a bare `--renewable` for an option that takes `<true|false>`.
 */
export function normalizeBooleanOptions(program: Command, args: readonly string[]): readonly string[] {
  const rest = [...args];
  let normalized: string[] = [];
  let cmd = program;
  while (rest.length > 0 && rest[0] !== '--') {
    const arg = rest.shift() ?? '';
    const [, name = arg, value] = /^(--[\w-]+)=(true|false)$/.exec(arg) ?? [];
    const option = [...cmd.options, ...program.options].find(({ long }) => long === name);
    cmd = cmd.commands.find((inner) => inner.name() === arg) ?? cmd;
    // Omitting this switch would let the environment turn verification off.
    if (arg === '--tls-skip-verify=false') program.setOptionValue('tlsSkipVerify', false);
    if (option?.required === true && value === undefined) {
      const isBare = option.flags.endsWith('<true|false>') && !/^(true|false)$/.test(rest[0] ?? '');
      normalized.push(arg, ...(isBare ? ['true'] : rest.splice(0, 1)));
    } else if (option === undefined || option.required || option.optional) normalized.push(arg);
    else if (value === 'false') normalized = normalized.filter((earlier) => earlier !== name);
    else normalized.push(name);
  }
  return [...normalized, ...rest];
}
