import { join } from 'node:path';
import { filesVariable, insertFolder } from '@lockstep/service/delivery/files-variable';
import { relaysFileName } from '@lockstep/service/delivery/parse-relay';
import { createLocalError } from '../../program/failure.ts';

export interface ServiceUnit {
  /** The name of the service, its unit and its Unix user. */
  readonly name: string;
  /** The agent's `directory`. */
  readonly directory: string;
  readonly command: readonly string[];
  /** Variables as `NAME=VALUE`. */
  readonly variables: readonly string[];
  /** The host and port at which the service's relays serve their metrics. */
  readonly metricsAddress?: string | undefined;
}

/** The path that the agent's own units use. */
const lockstepProgram = '/opt/lockstep/bin/lockstep';

/** The first line of each unit that `agent add-service` may replace. */
export const unitHeader = '# Written by lockstep agent add-service. Make changes with systemctl edit.\n';

/**
 * Returns the user's home below `/var/lib`. systemd changes its owner, so a team's choice of name must not select
 * another program's.
 */
export const getStateDirectory = (name: string): string => `lockstep-services/${name}`;

/**
 * Returns a systemd unit that starts the command with the service's variables, once the agent has delivered them.
 * The unit does not depend on the service's definition: at each start, the file `relays` shows whether the command
 * needs `lockstep run`. Without relays, the command replaces the shell, and so starts without a token or the cluster.
 *
 * @throws {CliError} If systemd would misread a value.
 */
export function formatServiceUnit({ name, directory, command, variables, metricsAddress }: ServiceUnit): string {
  // systemd takes a number for a user ID, and allows 31 characters in a portable user name.
  if (!/^[a-z]([a-z\d-]{0,29}[a-z\d])?$/.test(name))
    throw createLocalError(
      `"${name}" cannot name a Unix user: it must start with a letter, and have up to 31 lower-case letters, digits and inner hyphens`,
    );
  // A prefix such as + would run the program as root.
  if (!/^(\/[^"'\\$\p{Cc}]+|\w[\w.+-]*)$/u.test(command[0] ?? ''))
    throw createLocalError('the program must be a name or an absolute path, without quotes, backslashes or $');
  if (variables.some((variable) => !/^[A-Za-z_]\w*=/.test(variable)))
    throw createLocalError('--env must be NAME=VALUE');
  // EnvironmentFile takes a pattern, and has no quoting. The directory and the address also appear in the script.
  if (/[*?[{}\\"'`$%\p{Cc}]/u.test(directory))
    throw createLocalError("systemd cannot read a file in the agent's directory; rename it");
  if (metricsAddress !== undefined && !/^([\w.-]+|\[[\da-fA-F:.]+\]):\d+$/.test(metricsAddress))
    throw createLocalError('--metrics-address must be a host and a port, such as 127.0.0.1:9187');
  const expand = (text: string): string => insertFolder(text, join(directory, name));
  const environment = [`${filesVariable}=$${filesVariable}`, ...variables].map(expand).map(quoteWord).join(' ');
  const metricsOption = metricsAddress === undefined ? '' : ` --metrics-address "${metricsAddress}"`;
  const run = `${lockstepProgram} run --service ${name} --only-relays${metricsOption}`;
  const script = `test -e "${join(directory, name, relaysFileName)}" && exec ${run} -- "$$@"; exec "$$@"`;
  return `${unitHeader}[Unit]
Description=${name}
Wants=lockstep-agent-wait@${name}.service
After=lockstep-agent-wait@${name}.service
StartLimitIntervalSec=0

[Service]
Type=exec
User=${name}
StateDirectory=${getStateDirectory(name)}
StateDirectoryMode=0700
Environment=${environment}
EnvironmentFile=${join(directory, name, 'env')}
ExecStart=/bin/sh -c '${script}' ${name} ${formatUnitCommand(command.map(expand))}
SyslogIdentifier=${name}
# lockstep run passes SIGTERM on to the program, which would otherwise get it twice.
KillMode=mixed
Restart=on-failure
RestartSec=5
NoNewPrivileges=yes
PrivateTmp=yes
LimitCORE=0

[Install]
WantedBy=multi-user.target
`;
}

/** Formats a program and its arguments for `ExecStart`. */
export function formatUnitCommand(command: readonly string[]): string {
  return command.map((word) => quoteWord(word).replaceAll('$', () => '$$')).join(' ');
}

/** Quotes a word as in systemd.syntax(7), and escapes the specifiers of systemd.unit(5). */
function quoteWord(word: string): string {
  if (/^[\w./:=,@+-]+$/.test(word)) return word;
  const escaped = word
    .replaceAll(/["\\]/g, String.raw`\$&`)
    .replaceAll(/\p{Cc}/gu, (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return `"${escaped.replaceAll('%', '%%')}"`;
}
