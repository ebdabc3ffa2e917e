import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import type { NodeResponse } from '../api.ts';
import { command, type SessionFactory, type CommandSession } from '../command.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../failure.ts';
import { parseKeyValues } from '../key-values.ts';
import { formatDuration } from '../declarative/duration.ts';
import { collectRepeatedOption } from '../option-values.ts';
import { formatJson, printResponse, printField, printValue, formatTable } from '../output.ts';
import { describeTokenStore } from '../token-source.ts';
import { loginWithMethod, promptSecret } from './login-methods.ts';
import { completeLogin, parseMfaOptions } from './login-mfa.ts';
import { requireTokenStore, storeToken } from './stored-token.ts';

interface LoginOptions {
  readonly method: string;
  readonly path?: string;
  readonly loginPath?: string;
  readonly prompt?: readonly string[];
  readonly fromEnv?: readonly string[];
  readonly mfa?: readonly string[];
  readonly store: boolean;
  readonly print: boolean;
  readonly tokenOnly?: boolean;
  readonly field?: string;
}

/** Builds the `lockstep login` command, which obtains or verifies a token and stores it for later commands. */
export function buildLoginCommand(connect: SessionFactory): Command {
  return command('login', 'log in, and store the token in the context or in ~/.vault-token', [
    'lockstep login',
    'lockstep login - < token.txt',
    'lockstep login --method=oidc role=people',
    'lockstep login --method=userpass username=ann',
    'lockstep login --method=userpass --mfa=app:123456 username=ann',
    'lockstep login --method=approle role_id=… secret_id=@secret-id.txt',
    'lockstep login --method=github',
    'lockstep login --method=radius --login-path=login/ann --prompt=password',
    'lockstep login --method=kubernetes role=web',
    'lockstep login --method=aws role=web header_value=lockstep.example.com',
    'lockstep login --method=cert --client-cert=web.pem --client-key=web-key.pem name=web',
  ])
    .argument('[input...]', 'a token (- reads stdin; omit it to be prompted), or key=value fields for another method')
    .option('--method <name>', 'token, or the type of an auth method, such as userpass or oidc', 'token')
    .option('--path <mount>', "the auth method's mount path (default: its name)")
    .option('--login-path <path>', "the login's path below the mount, for a plugin; the fields are sent as given")
    .option('--prompt <field>', 'ask for this field without showing it (repeatable)', collectRepeatedOption)
    .option('--from-env <field=variable>', 'read a field from a variable (repeatable)', collectRepeatedOption)
    .option(
      '--mfa <method:code>',
      'a one-time code, by MFA method ID or name (repeatable; default: prompt)',
      collectRepeatedOption,
    )
    .option('--no-store', 'do not store the token')
    .option('--no-print', 'print nothing')
    .option('--token-only', 'print only the token, and do not store it')
    .option('--field <name>', 'print only this field (token, token_policies, …)')
    .action(async (input: readonly string[], options: LoginOptions, self: Command) => {
      const session = connect(self);
      if (options.method === 'token' && (options.loginPath ?? options.prompt ?? options.fromEnv) !== undefined)
        throw createLocalError('--login-path, --prompt and --from-env need --method');
      const isStored = options.store && options.tokenOnly !== true;
      if (isStored) requireTokenStore(session);
      const { token, show } =
        options.method === 'token' ? await verifyToken(session, input) : await logIn(session, input, options);
      if (isStored) storeToken(session, token);
      if (options.print && options.tokenOnly !== true && options.field === undefined && session.format === 'table')
        session.terminal.printError(
          isStored
            ? `Success! You are logged in; the token is kept in ${describeTokenStore(session.settings.context)}.\n\n`
            : 'Success! The token below was not stored.\n\n',
        );
      if (options.tokenOnly === true) printValue(session.terminal, token);
      else if (options.print) show(options);
    });
}

interface LoginResult {
  readonly token: string;
  readonly show: (options: LoginOptions) => void;
}

async function logIn(session: CommandSession, input: readonly string[], options: LoginOptions): Promise<LoginResult> {
  const { method, path, loginPath, mfa = [] } = options;
  const mount = (path ?? method).replace(/^\/*(auth\/)?|\/+$/g, '');
  const codes = parseMfaOptions(mfa);
  const fields = await readFields(session, input, options);
  const first = await loginWithMethod(method, { session, mount, fields }, loginPath);
  const response = await completeLogin(session, first, codes);
  const token = response.auth?.['client_token'];
  if (typeof token !== 'string' || token === '')
    throw new CliError(remoteErrorExitCode, 'the login response contains no token');
  const { terminal, format } = session;
  return { token, show: ({ field }) => printResponse(terminal, response, { format, field, done: '' }) };
}

/** Collects a login's fields from the arguments, the environment and prompts. */
async function readFields(
  session: CommandSession,
  input: readonly string[],
  { method, fromEnv = [], prompt = [] }: LoginOptions,
): Promise<JsonObject> {
  const { environment, readStdin } = session.terminal;
  // Vault's CLI reads this variable.
  const githubToken = method === 'github' ? environment['VAULT_AUTH_GITHUB_TOKEN'] : undefined;
  const fields = { ...(githubToken ? { token: githubToken } : {}), ...(await parseKeyValues(input, readStdin)) };
  const added = fromEnv.map((pair) => {
    const [, name, variable = ''] = /^([\w-]+)=(\w+)$/.exec(pair) ?? [];
    if (name === undefined) throw createLocalError('--from-env must have the form FIELD=VARIABLE');
    if (!environment[variable]) throw createLocalError(`the variable for the field ${name} is empty or not set`);
    return [name, environment[variable]];
  });
  for (const name of prompt) added.push([name, await promptSecret({ session }, name)]);
  return { ...fields, ...Object.fromEntries(added) };
}

async function verifyToken(session: CommandSession, [input, ...more]: readonly string[]): Promise<LoginResult> {
  if (more.length > 0) throw createLocalError('give one token', 'Other methods are named by --method.');
  const presented = await readToken(input, session.terminal);
  const response = await session.api.withToken(presented).call('read', 'auth/token/lookup-self');
  const token = response.data?.['id'];
  if (typeof token !== 'string' || token === '')
    throw new CliError(remoteErrorExitCode, 'the lookup response contains no token, so nothing was stored');
  return { token, show: (options) => printLogin(session, response, options) };
}

async function readToken(input: string | undefined, terminal: CommandSession['terminal']): Promise<string> {
  if (input !== undefined && input !== '-') return input.trim();
  const typed =
    input === undefined && terminal.promptHidden !== undefined
      ? await terminal.promptHidden('Token (will be hidden): ')
      : await terminal.readStdin();
  if (typed.trim() === '')
    throw createLocalError('no token was given', 'Type it when asked for, or send it: lockstep login - < token.txt');
  return typed.trim();
}

function printLogin({ terminal, format }: CommandSession, response: NodeResponse, { field }: LoginOptions): void {
  const fields = loginFields(response.data ?? {});
  if (field !== undefined) printField(terminal, fields, field);
  else if (format === 'json') terminal.print(formatJson(response.body));
  else terminal.print(formatTable(Object.entries(fields)));
}

/** Maps a token lookup to the field names that Vault's CLI prints. */
function loginFields(data: JsonObject): JsonObject {
  return {
    token: data['id'],
    token_accessor: data['accessor'],
    token_duration: data['ttl'] === 0 ? '∞' : formatDuration(data['ttl']),
    token_renewable: data['renewable'],
    token_policies: data['policies'],
    identity_policies: data['identity_policies'] ?? [],
    policies: data['policies'],
  };
}
