import { variableNamePattern } from '@lockstep/service/delivery/shell-syntax';
import type { Command } from 'commander';
import { command } from '../../program/command.ts';
import { type Consent, createConsent, isSameConsent, readConsents, writeConsents } from './consents.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { resolveClientSettings, resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

/** Builds the `lockstep consent` command, which manages the reserved variables that secrets may set for this user. */
export function buildConsentCommand(terminal: Terminal): Command {
  return command('consent', 'let a secret set a reserved variable, such as JAVA_OPTS, in the commands that you run', [
    'lockstep consent add secret/shop/staging JAVA_OPTS',
    'lockstep consent list',
  ])
    .addCommand(add(terminal))
    .addCommand(list(terminal))
    .addCommand(remove(terminal));
}

function add(terminal: Terminal): Command {
  return command('add', "consent to variables; the secret's writers can then run code in your commands", [
    'lockstep consent add secret/shop/staging JAVA_OPTS NODE_OPTIONS',
  ])
    .setProperties({ fixedFormat: 'table' })
    .argument('<path>', 'the secret, as in a mapping of lockstep run')
    .argument('<variable...>')
    .action((path: string, variables: readonly string[], _options: object, self: Command) => {
      const added = parseConsents(terminal, self, path, variables);
      writeConsents(terminal.homeDirectory, [...listOtherConsents(terminal, added), ...added]);
      terminal.print(`Success! ${path} may set ${variables.join(', ')} in the commands that you start from now on.\n`);
    });
}

function list(terminal: Terminal): Command {
  return command('list', 'list your consents, for all clusters', [])
    .setProperties({ usesContext: false })
    .action((_options: object, self: Command) => {
      const consents = readConsents(terminal.homeDirectory);
      if (resolveOutputFormat(self.optsWithGlobals(), terminal) === 'json') return terminal.print(formatJson(consents));
      if (consents.length === 0) return terminal.print('You have consented to no reserved variable.\n');
      const rows = consents.map(({ variable, path, namespace, address }) => [variable, path, namespace, address]);
      terminal.print(formatFittedTable(['Variable', 'Secret', 'Namespace', 'Cluster'], rows));
    });
}

function remove(terminal: Terminal): Command {
  return command('remove', 'withdraw a consent', ['lockstep consent remove secret/shop/staging JAVA_OPTS'])
    .setProperties({ fixedFormat: 'table' })
    .argument('<path>')
    .argument('<variable...>')
    .action((path: string, variables: readonly string[], _options: object, self: Command) => {
      const removed = parseConsents(terminal, self, path, variables);
      const existing = readConsents(terminal.homeDirectory);
      // A typing error must not look like a withdrawal.
      const unknown = removed.find((consent) => !existing.some((other) => isSameConsent(consent, other)));
      if (unknown !== undefined)
        throw createLocalError(
          `you have not consented to ${unknown.variable} from ${path} at ${unknown.address}`,
          'lockstep consent list shows your consents. Select their cluster with --address and --namespace.',
        );
      writeConsents(terminal.homeDirectory, listOtherConsents(terminal, removed));
      terminal.print(`Success! ${path} may no longer set ${variables.join(', ')}, from the next start.\n`);
    });
}

function parseConsents(
  terminal: Terminal,
  self: Command,
  path: string,
  variables: readonly string[],
): readonly Consent[] {
  if (!path.includes('/') || !variables.every((name) => variableNamePattern.test(name)))
    throw createLocalError('give the path of a secret, and then the names of variables, as in secret/app JAVA_OPTS');
  const settings = resolveClientSettings(self.optsWithGlobals(), terminal);
  return [...new Set(variables)].map((variable) => createConsent(settings, path, variable));
}

function listOtherConsents({ homeDirectory }: Terminal, excluded: readonly Consent[]): readonly Consent[] {
  return readConsents(homeDirectory).filter((consent) => !excluded.some((other) => isSameConsent(consent, other)));
}
