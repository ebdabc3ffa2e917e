// `lockstep relay`: relays without a command, for a pod's sidecar or a graphical client.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { ClientOptions } from '@lockstep/client/client';
import { openHttpClient } from '@lockstep/client/http-client';
import { RequestError } from '@lockstep/client/request-error';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import type { LoginMethod } from '../login/login-methods.ts';
import { openSession } from '../login/session.ts';
import { addUnwrapping } from '../login/wrapped-secret-id.ts';
import { buildEnvFile, type EnvFileVariableOptions } from '../run/environment.ts';
import { cleanupTimeoutMs } from '../run/limits.ts';
import { MappingError } from '../run/mappings.ts';
import { planVariables, type ReadPlan, type RunPlan } from '../run/run-plan.ts';
import { createWarner } from '../run/warnings.ts';
import type { RelayAddress } from './address.ts';
import type { RelayContext } from './context.ts';
import { RelaySet, type RelaySetOptions } from './relay-set.ts';

export interface ServeRelaysOptions extends RelaySetOptions, Pick<RelayContext, 'log' | 'now'> {
  readonly connection: ClientOptions;
  /** If set, `connection` must have no token. */
  readonly login: LoginMethod | undefined;
  /** Only mappings of relays. A function is called once. */
  readonly mappings: readonly Mapping[] | ReadPlan;
  /** If set, the variables of the mappings are written as an env file before `onReady` is called. */
  readonly envFile: { readonly options: EnvFileVariableOptions; readonly write: (text: string) => void } | undefined;
  /** Called once all relays listen. `hasFileRelays` is true if the service's files have a password. */
  readonly onReady: (addresses: readonly RelayAddress[], hasFileRelays: boolean) => void;
  /** Stops the relays. */
  readonly signal: AbortSignal;
}

/**
 * Serves until `signal` aborts, and then revokes the accounts.
 *
 * @throws {RequestError} If a relay cannot start, or if its access has ended and there is no login.
 * @throws {MappingError} If a mapping is invalid or lacks a consent, or a port cannot be used.
 */
export async function serveRelays(options: ServeRelaysOptions): Promise<void> {
  const { log, now, envFile, onReady } = options;
  const httpClient = openHttpClient(options.connection);
  const requestsCancelled = new AbortController();
  const client: typeof httpClient = {
    ...httpClient,
    request: (operation, path, data, given) =>
      httpClient.request(operation, path, data, { ...given, signal: given?.signal ?? requestsCancelled.signal }),
  };
  const connection = { ...options.connection, endpoints: client.endpoints };
  const ended = new AbortController();
  const context: RelayContext = {
    client,
    connection,
    login: options.login && addUnwrapping(client, options.login),
    now,
    log,
    onError: createWarner(log),
    onEnd: (message) => ended.abort(new RequestError({ kind: 'refused', code: 'failed-precondition', message })),
  };
  const relays = new RelaySet(context, options);
  try {
    const plan = await resolvePlan(context, options);
    const { mappings, fileRelays } = plan;
    if (mappings.length + fileRelays.length === 0) throw new MappingError("the service's definition has no relay");
    const isInFile = (one: Mapping): boolean =>
      one.kind === 'relay' && fileRelays.some(({ rolePath }) => rolePath === one.rolePath);
    if ((options.firstPort ?? options.password) !== undefined && mappings.every(isInFile))
      throw new MappingError("the service's files have the port and the password; remove --port and --password-file");
    await relays.start(plan);
    const getRelayAddress = (path: string): RelayAddress | undefined => relays.getAddress(path);
    const addresses = relays.status().flatMap(({ path }) => getRelayAddress(path) ?? []);
    envFile?.write(buildEnvFile(mappings, () => ({}), { ...envFile.options, getRelayAddress }));
    onReady(addresses, fileRelays.length > 0);
    const stopped = AbortSignal.any([options.signal, ended.signal]);
    if (!stopped.aborted) await once(stopped, 'abort');
    ended.signal.throwIfAborted();
  } finally {
    const timer = setTimeout(() => requestsCancelled.abort(), cleanupTimeoutMs);
    await relays.close();
    clearTimeout(timer);
    client.close();
  }
}

async function resolvePlan(
  { client, connection, login, onError }: RelayContext,
  { mappings, signal }: ServeRelaysOptions,
): Promise<RunPlan> {
  if (typeof mappings !== 'function') return planVariables(mappings);
  const openFolder = (): never => assert.fail('a plan of relays has no files');
  if (login === undefined) return await mappings(client, signal, openFolder);
  const session = openSession(client, { connection, login, onError });
  try {
    return await mappings(session, signal, openFolder);
  } finally {
    await session.logOut();
  }
}
