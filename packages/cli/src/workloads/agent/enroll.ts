import { parseAddress } from '@lockstep/client/addresses';
import type { Client, JsonObject, Outcome } from '@lockstep/client/client';
import { openHttpClient } from '@lockstep/client/http-client';
import { isTransientFailure, requireText } from '@lockstep/client/rotation/responses';
import { shell } from '@lockstep/contract/command-line';
import type { HostCredentials } from '@lockstep/reports/service-reports';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { replaceControlCharacters } from '../../program/output.ts';
import { resolveClientSettings, resolveHeadersFor } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readFileOrStdin } from '../../program/text-input.ts';
import { defaultPort, splitAddresses } from '../../connection/token-source.ts';
import { readVersion } from '../../version.ts';
import { type AgentFiles, requireWritableFiles, writeAgentFiles } from './agent-files.ts';
import { decodeEnrollmentToken } from '../host/enrollment-token.ts';
import { requireNoConnectionOptions } from '../host/invitation.ts';
import { prepareImage } from './prepare-image.ts';
import { obtainCaPem, overrideTrust } from '../host/token-trust.ts';
import type { EnrollOptions } from './agent-options.ts';

type Failure = Exclude<Outcome, { readonly kind: 'applied' }>;

const inviteAgain =
  'If lockstep host list shows the host as enrolled or unreported, someone has used the token: contain the host. Otherwise, run lockstep host invite again.';

/** Runs `lockstep agent enroll`. `source` is a token, `@FILE`, or `-` for stdin. */
export async function enroll(terminal: Terminal, options: EnrollOptions, source?: string): Promise<void> {
  if ((options.group ?? options.login) !== undefined) return prepareImage(terminal, options, source);
  requireNoConnectionOptions('agent enroll', options);
  const token = decodeEnrollmentToken(await readToken(terminal, source ?? '-'));
  const regions = options.address === undefined ? token.regions : [['', splitAddresses(options.address)] as const];
  const addresses = regions.flatMap(([, list]) => list);
  const settings = resolveClientSettings({ context: '', ignoresStoredToken: true }, terminal);
  const parsed = addresses.map((address) => parseAddress(address, defaultPort));
  const caPem = await obtainCaPem(settings, overrideTrust(token.trust, options.caCert), parsed);
  const files = { ...token, regions, caPem, configFile: options.config, services: options.service ?? [] };
  requireWritableFiles(files);
  const { serverName, selectProxy } = settings;
  const gatewayHeaders = resolveHeadersFor(addresses, options, terminal);
  const trust = caPem === undefined ? {} : { caPem };
  const client = openHttpClient({
    addresses,
    namespace: token.namespace,
    serverName,
    selectProxy,
    gatewayHeaders,
    ...trust,
  });
  try {
    const { name, group } = await redeem(client, token.wrappingToken, files);
    terminal.print(
      replaceControlCharacters(`Success! Enrolled ${name} in the group ${group}, and wrote ${options.config}.\n`) +
        'Start the agent, or restart it: systemctl enable lockstep-agent && systemctl restart lockstep-agent\n' +
        `Without that unit, run: ${shell`lockstep agent --config ${options.config}`}\n`,
    );
  } finally {
    client.close();
  }
}

async function readToken({ promptHidden, readStdin }: Terminal, source: string): Promise<string> {
  if (source === '-' && promptHidden !== undefined) return await promptHidden('Enrollment token (will be hidden): ');
  return source === '-' || source.startsWith('@') ? await readFileOrStdin(source.replace(/^@/, ''), readStdin) : source;
}

/** Unwraps the secret ID, writes the files, and sends the first report, which completes the enrollment. */
async function redeem(client: Client, wrappingToken: string, files: AgentFiles): Promise<HostCredentials> {
  const unwrapped = await client.request('write', 'sys/wrapping/unwrap', {}, { token: wrappingToken });
  if (unwrapped.kind !== 'applied')
    throw isTransientFailure(unwrapped)
      ? createError('cannot use the token', unwrapped, 'Run the command again.')
      : createError('the token has expired, or was used or replaced', unwrapped, inviteAgain);
  const credentials = parseCredentials(unwrapped.data);
  const { role_id, secret_id } = credentials;
  const login = await client.request('write', 'auth/approle/login', { role_id, secret_id });
  // The secret ID of a withdrawn invitation must not replace one that works.
  if (login.kind !== 'applied' && !isTransientFailure(login))
    throw createError('the invitation was withdrawn, or the login is not allowed', login, inviteAgain);
  writeAgentFiles(files, credentials);
  const unconfirmed = (failure: Failure): CliError =>
    createError(
      'the files are written, but the enrollment is not confirmed',
      failure,
      'Start the agent before the invitation expires.',
    );
  if (login.kind !== 'applied') throw unconfirmed(login);
  const token = requireText(login.auth ?? {}, 'client_token');
  const report = await client.request(
    'write',
    'sys/hosts/self',
    { agent_version: readVersion(), services: [] },
    { token },
  );
  // If this fails, the token expires by itself.
  await client.request('write', 'auth/token/revoke-self', {}, { token });
  if (report.kind !== 'applied') throw unconfirmed(report);
  return credentials;
}

function parseCredentials(data: JsonObject): HostCredentials {
  return {
    name: requireText(data, 'name'),
    group: requireText(data, 'group'),
    role_id: requireText(data, 'role_id'),
    secret_id: requireText(data, 'secret_id'),
  };
}

function createError(problem: string, { message }: Failure, hint: string): CliError {
  return new CliError(remoteErrorExitCode, `${problem}: ${replaceControlCharacters(message)}`, hint);
}
