import type { KeyObject } from 'node:crypto';
import type { ClientOptions } from '@lockstep/client/client';
import type { SelectProxy } from '@lockstep/client/proxy-tunnel';
import { type NamedContext, openMemberStore, readContext, readCurrentContextName } from './context/contexts.ts';
import { CliError, createLocalError } from '../program/failure.ts';
import { type Gateway, mergeHeaders, parseHeaderOptions, parseHeaderVariable } from './gateway-headers.ts';
import { parseNamespacePath } from './namespace-path.ts';
import { selectNodeProxy } from './proxy-variables.ts';
import type { Terminal } from '../program/terminal.ts';
import { includesAddresses, isSameAddress, restrictTokenToAddress, type TokenSource } from './token-source.ts';
import { openTokenStore } from './token-store.ts';
import type { OutputFormat } from '../program/output.ts';

/** Options that every command accepts. */
export interface GlobalOptions {
  /** The name of a context, or the empty string for none. */
  readonly context?: string;
  readonly address?: string;
  readonly caCert?: string | undefined;
  readonly clientCert?: string;
  readonly clientKey?: string;
  readonly header?: readonly string[];
  readonly namespace?: string | undefined;
  /** Short form of `namespace`. */
  readonly ns?: string;
  readonly format?: string;
  readonly tlsSkipVerify?: boolean;
  readonly wrapTtl?: string;
  readonly outputCurlString?: boolean;
  readonly outputPolicy?: boolean;
  /** Set by a command that brings its own token or needs none, so that no token helper runs. */
  readonly ignoresStoredToken?: boolean;
}

export interface ClientSettings {
  /** One address, or a comma-separated list. */
  readonly address: string;
  /** True if all requests go to the first address, even if its node cannot serve. */
  readonly isPinned?: boolean;
  /** True if the command itself needs the responses. Any node may then answer a path such as `sys/health`. */
  readonly isLookup?: boolean;
  /** Set by `withPreconditions`. The token is empty unless the client's last read has returned one. */
  readonly lastRead?: { stateToken: string };
  /** True if paths come from the cluster, a cluster file or a `kv` command, in which `v1/` is the path of a mount. */
  readonly hasExactPaths?: boolean;
  /** The name of the context in use. */
  readonly context: string | undefined;
  /** The folder of the node, if `lockstep up` maintains the context. */
  readonly upDirectory?: string | undefined;
  /** The addresses that the context has learned, if an invitation created it. */
  readonly memberStore?: ClientOptions['memberStore'];
  readonly gateway?: Gateway | undefined;
  readonly token: string | undefined;
  readonly tokenSource: TokenSource;
  /** A file or a folder. */
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** Path with a trailing slash, or the empty string for the root namespace. */
  readonly namespace: string;
  readonly skipVerify: boolean;
  /** The public key of a node that is accepted even if its certificate has expired. */
  readonly pinnedKey?: KeyObject;
  readonly serverName: string | undefined;
  readonly selectProxy: SelectProxy;
  readonly timeoutMs: number;
  /** If set, responses are wrapped in a single-use token with this TTL. */
  readonly wrapTtl: string | undefined;
  /** If set, the first request is printed in this form instead of being sent, and the command ends. */
  readonly preview: 'curl' | 'policy' | undefined;
  /** If set, a request that a rate limit quota refuses is sent again each second, at most this many times. */
  readonly rateLimitRetriesMax?: number;
  /** Receives the warnings that no command may drop, such as that the standby region has not confirmed a write. */
  readonly onWarning: (warning: string) => void;
}

const addressDefault = 'https://127.0.0.1:8200';
const timeoutMsDefault = 60_000;

/** Resolves settings from options, then `LOCKSTEP_*` and `VAULT_*` variables, then the context or the stored token. */
export function resolveClientSettings(options: GlobalOptions, terminal: Terminal): ClientSettings {
  const { context, environment } = selectContext(options, terminal);
  const fromEnvironment = (name: string): string | undefined => environmentValue(environment, name);
  const printed = new Set<string>();
  const address = options.address ?? context?.address ?? fromEnvironment('ADDR') ?? addressDefault;
  const headers = mergeHeaders(
    context !== undefined && includesAddresses(context.address, address) ? context.headers : undefined,
    // Without an address, the variable may describe another cluster than the context's.
    context === undefined || fromEnvironment('ADDR') !== undefined
      ? parseHeaderVariable(fromEnvironment('HEADERS'))
      : undefined,
    parseHeaderOptions(options.header),
  );
  return restrictTokenToAddress({
    onWarning: (warning) => {
      if (!printed.has(warning)) terminal.printError(`WARNING! ${warning}\n`);
      printed.add(warning);
    },
    address,
    gateway: headers && { address, headers },
    context: context?.name,
    upDirectory: options.address === undefined ? context?.upDirectory : undefined,
    memberStore:
      options.address === undefined && context?.username
        ? openMemberStore(terminal.homeDirectory, context.name)
        : undefined,
    ...(findTokenVariable(context, environment) ??
      (options.ignoresStoredToken === true ? noToken : readStoredToken(context, address, terminal))),
    // An empty option selects the system's CAs.
    caFile: (options.caCert ?? fromEnvironment('CACERT') ?? fromEnvironment('CAPATH') ?? context?.caCert) || undefined,
    certFile: options.clientCert ?? fromEnvironment('CLIENT_CERT') ?? context?.clientCert,
    keyFile: options.clientKey ?? fromEnvironment('CLIENT_KEY') ?? context?.clientKey,
    namespace: parseNamespacePath(findNamespaceSetting(options, terminal)),
    skipVerify: options.tlsSkipVerify ?? parseBoolean('SKIP_VERIFY', fromEnvironment('SKIP_VERIFY')),
    serverName: fromEnvironment('TLS_SERVER_NAME') ?? context?.tlsServerName,
    selectProxy: selectNodeProxy(environment, terminal.environment),
    timeoutMs: parseTimeoutMs(environmentValue(terminal.environment, 'CLIENT_TIMEOUT')),
    wrapTtl: options.wrapTtl ?? environmentValue(terminal.environment, 'WRAP_TTL'),
    preview: options.outputPolicy === true ? 'policy' : options.outputCurlString === true ? 'curl' : undefined,
  });
}

/**
 * Returns a gateway's headers for addresses that come from a file or a token. The header variable does not apply if an
 * address variable beside it names another server.
 */
export function resolveHeadersFor(
  addresses: readonly string[],
  options: GlobalOptions,
  { environment }: Terminal,
): Gateway['headers'] | undefined {
  const address = options.address ?? environmentValue(environment, 'ADDR');
  const isSameServer = address === undefined || includesAddresses(address, addresses.join());
  return mergeHeaders(
    isSameServer ? parseHeaderVariable(environmentValue(environment, 'HEADERS')) : undefined,
    parseHeaderOptions(options.header),
  );
}

type Environment = Terminal['environment'];

/**
 * Returns the context in use, and the variables that apply with it. An address turns off the current context, but not
 * one that is named. Variables that are set together with another address describe another cluster, so none applies.
 */
function selectContext(
  options: GlobalOptions,
  { environment, homeDirectory }: Terminal,
): { readonly context: NamedContext | undefined; readonly environment: Environment } {
  const address = environmentValue(environment, 'ADDR');
  const name =
    options.context ??
    (environment['LOCKSTEP_CONTEXT'] || undefined) ??
    ((options.address ?? address) === undefined ? readCurrentContextName(homeDirectory) : undefined);
  if (name === undefined || name === '') return { context: undefined, environment };
  const context = readContext(homeDirectory, name);
  return { context, environment: address === undefined || isSameAddress(address, context.address) ? environment : {} };
}

type TokenSettings = Pick<ClientSettings, 'token' | 'tokenSource'>;
const noToken: TokenSettings = { token: undefined, tokenSource: { kind: 'none' } };

function findTokenVariable(context: NamedContext | undefined, environment: Environment): TokenSettings | undefined {
  const name = ['LOCKSTEP_TOKEN', 'VAULT_TOKEN'].find((variable) => Boolean(environment[variable]));
  // The token may be another cluster's. The context's own token could have more access than the user expects.
  if (name !== undefined && context !== undefined && environmentValue(environment, 'ADDR') === undefined)
    throw createLocalError(
      `${name} is set without an address, so it is not sent to the context "${context.name}"`,
      `Unset it. To use it, set LOCKSTEP_ADDR=${context.address} and LOCKSTEP_CONTEXT=${context.name}.`,
    );
  return name === undefined ? undefined : { token: environment[name], tokenSource: { kind: 'variable', name } };
}

/** A failing token helper is no error here, because a command such as `login` or `status` needs no token. */
function readStoredToken(context: NamedContext | undefined, address: string, terminal: Terminal): TokenSettings {
  try {
    const store = openTokenStore(terminal, context, address);
    const stored = store.read();
    if (stored === undefined) return noToken;
    const tokenSource: TokenSource = {
      kind: 'stored',
      context: context?.name,
      store: store.description,
      address: stored.address ?? getEnvironmentAddress(terminal),
      isRecorded: stored.address !== undefined,
    };
    return { token: stored.token, tokenSource };
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return { token: undefined, tokenSource: { kind: 'unavailable', reason: error.message } };
  }
}

/** Reports whether an option or a variable gives an address. */
export function namesAddress(options: GlobalOptions, { environment }: Terminal): boolean {
  return (options.address ?? environmentValue(environment, 'ADDR')) !== undefined;
}

/** Returns the address of a command without options or a context. Vault's CLI sends its stored token there. */
export function getEnvironmentAddress({ environment }: Terminal): string {
  return environmentValue(environment, 'ADDR') ?? addressDefault;
}

/** Returns the namespace that an option, a variable or the context names, as it was given. */
export function findNamespaceSetting(options: GlobalOptions, terminal: Terminal): string | undefined {
  const { context, environment } = selectContext(options, terminal);
  const { LOCKSTEP_NAMESPACE, BAO_NAMESPACE, VAULT_NAMESPACE } = environment;
  const variable = LOCKSTEP_NAMESPACE || BAO_NAMESPACE || VAULT_NAMESPACE || undefined;
  return options.ns ?? options.namespace ?? variable ?? context?.namespace;
}

export function resolveOutputFormat(options: GlobalOptions, terminal: Terminal): OutputFormat {
  const format = findFormatSetting(options, terminal);
  if (format === 'table') return format;
  if (format === 'json' || format === 'yaml') return 'json';
  throw createLocalError(`format must be table, json or yaml, not "${format}"`);
}

/** Returns the format that an option or variable names, without validating it. */
export function findFormatSetting(options: GlobalOptions, { environment }: Terminal): string {
  const format = options.format ?? environmentValue(environment, 'FORMAT') ?? 'table';
  return format === 'yml' ? 'yaml' : format;
}

function environmentValue(environment: Environment, name: string): string | undefined {
  return environment[`LOCKSTEP_${name}`] || environment[`VAULT_${name}`] || undefined;
}

function parseBoolean(name: string, value: string | undefined): boolean {
  if (value === undefined || /^(0|f|false)$/i.test(value)) return false;
  if (/^(1|t|true)$/i.test(value)) return true;
  throw createLocalError(`${name} must be true or false, not "${value}"`);
}

function parseTimeoutMs(value: string | undefined): number {
  if (value === undefined) return timeoutMsDefault;
  const seconds = /^(\d{1,5})s?$/.exec(value)?.[1];
  if (seconds === undefined || seconds === '0')
    throw createLocalError(`CLIENT_TIMEOUT must be seconds, like 60, not "${value}"`);
  return Number(seconds) * 1000;
}
