// The consent to reserved variables in the commands that deliver a service's variables: `run` and `relay`.
import type { ReservedVariablesError, VariableOptions } from '@lockstep/agent/run/environment';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { getServicePath } from '@lockstep/service/names';
import { createConsentCheck, formatConsentCommand } from './consents.ts';
import { type CliError, createLocalError } from '../../program/failure.ts';
import type { RunAccess } from '../run/run-connection.ts';
import { isServiceIdentity } from '../run/run-login.ts';
import type { GlobalOptions } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';

/** A service's definition can consent only if the command runs under that service's identity. */
export function createVariableOptions(
  { selected, settings, flags: { service } }: RunAccess,
  { homeDirectory }: Terminal,
): Omit<VariableOptions, 'preserved'> {
  const isTrusted = service === undefined || isServiceIdentity(selected, service);
  return {
    hasConsent: createConsentCheck(homeDirectory, settings),
    untrustedDefinition: isTrusted ? undefined : getServicePath(service),
    isWindows: getOperatingSystem() === 'windows',
  };
}

export function explainConsent({ message, variables }: ReservedVariablesError, flags: GlobalOptions): CliError {
  const commands = [...Map.groupBy(variables, ({ path }) => path)].map(([path, refused]) =>
    formatConsentCommand(
      flags,
      path,
      refused.map(({ name }) => name),
    ),
  );
  const advice =
    'If you trust everyone who can write that path, consent once. Otherwise, remove the field with lockstep kv edit.';
  return createLocalError(message, commands.length === 0 ? undefined : [advice, ...commands].join('\n  '));
}
