import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createLocalError } from './failure.ts';
import { parseNamespacePath } from './namespace-path.ts';
import type { Terminal } from './terminal.ts';

/** Options that every command accepts. */
export interface GlobalOptions {
  readonly address?: string;
  readonly caCert?: string | undefined;
  readonly clientCert?: string;
  readonly clientKey?: string;
  readonly namespace?: string | undefined;
  /** Short form of `namespace`. */
  readonly ns?: string;
  readonly format?: string;
  readonly tlsSkipVerify?: boolean;
  readonly wrapTtl?: string;
}

export interface ClientSettings {
  readonly address: string;
  readonly token: string | undefined;
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  /** Path with a trailing slash, or the empty string for the root namespace. */
  readonly namespace: string;
  readonly skipVerify: boolean;
  readonly serverName: string | undefined;
  readonly timeoutMs: number;
  /** If set, responses are wrapped in a single-use token with this TTL. */
  readonly wrapTtl: string | undefined;
}

export type OutputFormat = 'table' | 'json';

const addressDefault = 'https://127.0.0.1:8200';
const timeoutMsDefault = 60_000;

/**
 * Resolves settings from options, then `LOCKSTEP_*`, then `VAULT_*` variables. The token falls back to
 * `~/.vault-token`.
 */
export function resolveClientSettings(options: GlobalOptions, terminal: Terminal): ClientSettings {
  const fromEnvironment = (name: string): string | undefined => environmentValue(terminal, name);
  return {
    address: options.address ?? fromEnvironment('ADDR') ?? addressDefault,
    token: fromEnvironment('TOKEN') ?? readTokenFile(terminal.homeDirectory),
    caFile: options.caCert ?? fromEnvironment('CACERT'),
    certFile: options.clientCert ?? fromEnvironment('CLIENT_CERT'),
    keyFile: options.clientKey ?? fromEnvironment('CLIENT_KEY'),
    namespace: parseNamespacePath(findNamespaceSetting(options, terminal)),
    skipVerify: options.tlsSkipVerify ?? parseBoolean('SKIP_VERIFY', fromEnvironment('SKIP_VERIFY')),
    serverName: fromEnvironment('TLS_SERVER_NAME'),
    timeoutMs: parseTimeoutMs(fromEnvironment('CLIENT_TIMEOUT')),
    wrapTtl: options.wrapTtl ?? fromEnvironment('WRAP_TTL'),
  };
}

/** Returns the namespace that an option or variable names, as it was given. */
export function findNamespaceSetting(options: GlobalOptions, { environment }: Terminal): string | undefined {
  const { LOCKSTEP_NAMESPACE, BAO_NAMESPACE, VAULT_NAMESPACE } = environment;
  return options.ns ?? options.namespace ?? (LOCKSTEP_NAMESPACE || BAO_NAMESPACE || VAULT_NAMESPACE || undefined);
}

export function resolveOutputFormat(options: GlobalOptions, terminal: Terminal): OutputFormat {
  const format = options.format ?? environmentValue(terminal, 'FORMAT') ?? 'table';
  if (format !== 'table' && format !== 'json') throw createLocalError(`format must be table or json, not "${format}"`);
  return format;
}

function environmentValue({ environment }: Terminal, name: string): string | undefined {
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

/** Returns the path of the token file, which is shared with `vault login`. */
export function getTokenFilePath(home: string): string {
  return join(home, '.vault-token');
}

function readTokenFile(home: string): string | undefined {
  const file = getTokenFilePath(home);
  return existsSync(file) ? readFileSync(file, 'utf8').trim() || undefined : undefined;
}
