import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { remoteErrorExitCode, CliError, createLocalError } from '../../program/failure.ts';
import { readContext } from '../../connection/context/contexts.ts';
import { isUserInvitation } from '../../workloads/host/enrollment-token.ts';
import { acceptInvitation } from '../user/accept-invitation.ts';
import { collectRepeatedOption } from '../../program/option-values.ts';
import { printResponse, printValue } from '../../program/output.ts';
import { readFileOrStdin } from '../../program/text-input.ts';
import { parseLoginFields } from './login-input.ts';
import { loginWithMethod, promptSecret } from './login-methods.ts';
import { completeLogin, parseMfaOptions } from './login-mfa.ts';
import { requireTokenStore, storeToken } from './stored-token.ts';

interface LoginOptions {
  readonly method?: string;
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
  return command('login', 'log in, and store the token in the context, the token helper or ~/.vault-token', [
    'lockstep login    # asks for a token or an invitation',
    'lockstep login --context=staging @invitation.txt',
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
    .setProperties({ usesLastOptionValue: true })
    .argument(
      '[input...]',
      'an invitation or token (- reads stdin; omit it to be prompted), or key=value fields for another method',
    )
    .option(
      '--method <name>',
      "token, or the type of an auth method, such as userpass or oidc (default: token, or the password of an invitation's context)",
    )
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
      if (
        (options.method ?? 'token') === 'token' &&
        (options.loginPath ?? options.prompt ?? options.fromEnv) !== undefined
      )
        throw createLocalError('--login-path, --prompt and --from-env need --method');
      const isStored = options.store && options.tokenOnly !== true;
      const { session, token, show, isBrief } = await authenticate(connect, self, input, {
        ...options,
        store: isStored,
      });
      const store = isStored ? await storeToken(session, token) : undefined;
      const isTable =
        options.print && options.tokenOnly !== true && options.field === undefined && session.format === 'table';
      if (isTable && isBrief === true && store !== undefined)
        return session.terminal.printError(`Success! You are logged in; the token is kept in ${store}.\n`);
      if (isTable)
        session.terminal.printError(
          store === undefined
            ? 'Success! The token below was not stored.\n\n'
            : `Success! You are logged in; the token is kept in ${store}.\n\n`,
        );
      if (options.tokenOnly === true) printValue(session.terminal, token);
      else if (options.print) show(options);
    });
}

interface LoginResult {
  readonly session: CommandSession;
  readonly token: string;
  readonly show: (options: LoginOptions) => void;
  /** Set for an invited person's login. Vault has no such login, so it need not print Vault's table. */
  readonly isBrief?: boolean;
}

async function authenticate(
  connect: SessionFactory,
  self: Command,
  input: readonly string[],
  options: LoginOptions,
): Promise<LoginResult> {
  const [first, ...more] = input;
  const accept = async (invitation: string): Promise<LoginResult> => {
    if ((options.method ?? options.path) !== undefined)
      throw createLocalError('an invitation takes no --method or --path');
    const outer = connect(self, { context: '', ignoresStoredToken: true });
    const given = await readFields(outer, more, options);
    const { session, fields } = await acceptInvitation(outer, self.optsWithGlobals(), invitation, given);
    return { ...(await logIn(session, fields, options)), isBrief: true };
  };
  if (first !== undefined && isUserInvitation(first)) return await accept(first);
  // With an invitation, --context names a context that does not exist yet.
  if (first?.startsWith('@') === true && options.method === undefined)
    return await accept(
      await readFileOrStdin(
        first.slice(1),
        connect(self, { context: '', ignoresStoredToken: true }).terminal.readStdin,
      ),
    );
  const session = connect(self, { ignoresStoredToken: true });
  const { settings, terminal } = session;
  if (options.store) requireTokenStore(session);
  if ((options.method ?? 'token') !== 'token')
    return await logIn(session, await readFields(session, input, options), options);
  const username = settings.context && readContext(terminal.homeDirectory, settings.context).username;
  if (username && options.method === undefined && (first?.startsWith('password=') ?? true)) {
    const fields = await readFields(session, input, options);
    const password =
      fields['password'] ?? (await promptSecret({ session }, `Password of ${username}, or an invitation`));
    if (typeof password === 'string' && isUserInvitation(password)) return await accept(password);
    return { ...(await logIn(session, { username, ...fields, password }, options)), isBrief: true };
  }
  const presented = await readToken(first?.replace(/^token=/, ''), terminal);
  if (isUserInvitation(presented)) return await accept(presented);
  if (more.length > 0) throw createLocalError('give one token', 'Other methods are named by --method.');
  return await verifyToken(session, presented);
}

/** Keeps a stored token out of the table, and so out of the terminal's history. */
function maskToken({ format }: CommandSession, { store, field }: LoginOptions, token: string): string {
  return store && format === 'table' && field === undefined ? '(hidden; see lockstep print token)' : token;
}

async function logIn(session: CommandSession, fields: JsonObject, options: LoginOptions): Promise<LoginResult> {
  const { method = 'userpass', path, loginPath, mfa = [] } = options;
  const mount = (path ?? method).replace(/^\/*(auth\/)?|\/+$/g, '');
  const codes = parseMfaOptions(mfa);
  const first = await loginWithMethod(method, { session, mount, fields }, loginPath);
  const response = await completeLogin(session, first, codes);
  const token = response.auth?.['client_token'];
  if (typeof token !== 'string' || token === '')
    throw new CliError(remoteErrorExitCode, 'the login response contains no token');
  const { terminal, format } = session;
  const shown = { ...response, auth: { ...response.auth, client_token: maskToken(session, options, token) } };
  return { session, token, show: ({ field }) => printResponse(terminal, shown, { format, field, done: '' }) };
}

/** Collects a login's fields from the arguments, the environment and prompts. */
async function readFields(
  session: CommandSession,
  input: readonly string[],
  { method = 'userpass', fromEnv = [], prompt = [] }: LoginOptions,
): Promise<JsonObject> {
  const { environment } = session.terminal;
  // Vault's CLI reads this variable.
  const githubToken = method === 'github' ? environment['VAULT_AUTH_GITHUB_TOKEN'] : undefined;
  const fields = {
    ...(githubToken ? { token: githubToken } : {}),
    ...(await parseLoginFields(input, session.terminal, method)),
  };
  const added = fromEnv.map((pair) => {
    const [, name, variable = ''] = /^([\w-]+)=(\w+)$/.exec(pair) ?? [];
    if (name === undefined) throw createLocalError('--from-env must have the form FIELD=VARIABLE');
    if (!environment[variable]) throw createLocalError(`the variable for the field ${name} is empty or not set`);
    return [name, environment[variable]];
  });
  for (const name of prompt) added.push([name, await promptSecret({ session }, name)]);
  return { ...fields, ...Object.fromEntries(added) };
}

async function verifyToken(session: CommandSession, presented: string): Promise<LoginResult> {
  const response = await session.api.withToken(presented).call('read', 'auth/token/lookup-self');
  const token = response.data?.['id'];
  if (typeof token !== 'string' || token === '')
    throw new CliError(remoteErrorExitCode, 'the lookup response contains no token, so nothing was stored');
  const show = (options: LoginOptions): void => {
    const auth = toAuth(response.data ?? {}, maskToken(session, options, token));
    const shown = { ...response, auth, body: { ...response.body, auth } };
    printResponse(session.terminal, shown, { format: session.format, field: options.field, done: '' });
  };
  return { session, token, show };
}

async function readToken(input: string | undefined, terminal: CommandSession['terminal']): Promise<string> {
  if (input?.startsWith('@') === true) return (await readFileOrStdin(input.slice(1), terminal.readStdin)).trim();
  if (input !== undefined && input !== '-') return input.trim();
  const typed =
    input === undefined && terminal.promptHidden !== undefined
      ? await terminal.promptHidden('Token or invitation (will be hidden): ')
      : await terminal.readStdin();
  if (typed.trim() === '')
    throw createLocalError('no token was given', 'Type it when asked for, or send it: lockstep login - < token.txt');
  return typed.trim();
}

/** Converts a token lookup to the `auth` of a login, as Vault's CLI does. */
function toAuth(data: JsonObject, token: string): JsonObject {
  const { accessor, policies, identity_policies, entity_id, orphan, renewable, meta, ttl } = data;
  const own = { client_token: token, token_policies: policies, metadata: meta, lease_duration: ttl };
  return { ...own, accessor, policies, identity_policies, entity_id, orphan, renewable };
}
