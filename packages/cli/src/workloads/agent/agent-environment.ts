import type { AgentSettings } from '@lockstep/agent/config/agent-config';
import type { AgentEnvironment } from '@lockstep/agent/daemon/agent';
import { shuffleAddresses } from '@lockstep/client/addresses';
import { createLocalError } from '../../program/failure.ts';
import { type GlobalOptions, resolveClientSettings, resolveHeadersFor } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { splitAddresses } from '../../connection/token-source.ts';
import { readVersion } from '../../version.ts';

/** An option takes precedence over the configuration, and the configuration over a variable. */
export function buildEnvironment(
  terminal: Terminal,
  options: GlobalOptions,
  settings: Partial<AgentSettings>,
): AgentEnvironment {
  if ((options.clientCert ?? options.clientKey ?? options.wrapTtl) !== undefined)
    throw createLocalError(
      'the agent does not support --client-cert, --client-key or --wrap-ttl',
      'To log in with a certificate, set login in its configuration.',
    );
  const { address, caFile, namespace, skipVerify, serverName, selectProxy } = resolveClientSettings(
    { caCert: settings.caFile, namespace: settings.namespace, ...options, context: '', ignoresStoredToken: true },
    terminal,
  );
  const { addresses = splitAddresses(address), fallbackAddresses = [] } = options.address === undefined ? settings : {};
  return {
    connection: {
      ...shuffleAddresses({ addresses, fallbackAddresses }),
      learnMembers: settings.learnMembers,
      namespace: namespace.slice(0, -1),
      skipVerify,
      serverName,
      selectProxy,
      gatewayHeaders: resolveHeadersFor(addresses, options, terminal),
      ...(caFile === undefined ? {} : { caFile }),
    },
    // systemd sets this variable for `StateDirectory=`, which survives a reboot.
    epochDirectories: terminal.environment['STATE_DIRECTORY']?.split(':', 1) ?? [],
    version: readVersion(),
    now: Date.now,
    log: (level, message, fields) =>
      terminal.printError(`${JSON.stringify({ time: new Date().toISOString(), level, ...fields, message })}\n`),
  };
}
