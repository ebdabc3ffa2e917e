import { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import type { DeliveredService } from '@lockstep/reports/host-delivery';
import type { RolloutRequest } from '@lockstep/reports/rollout-reports';
import { parseJsonSettings } from '@lockstep/service/delivery/setting';
import { Debounce } from '../changes/debounce.ts';
import { debounceMsMax } from '../changes/limits.ts';
import { parseSpiffeRolePath } from '../config/parse-workloads.ts';
import type { AgentContext } from '../workload/context.ts';
import type { SpiffeSpec, Workload, WorkloadLogin, WorkloadStatus } from '../workload/options.ts';
import { isTemporary } from '../workload/send-request.ts';
import { type DeliveryClient, DeliveryRequestError, type ServiceResponse, toRequestError } from './delivery-client.ts';
import { HealthMonitor } from './health-monitor.ts';
import { type HeldSecret, mergeSecrets, updateSecrets } from './held-secrets.ts';
import { HostRollout } from './host-rollout.ts';
import { type Definition, getDefinitionPath, getLoginRole } from './read-definition.ts';
import { DefinitionError, type ServiceOptions, ServiceWorkload, type StartOptions } from './service-workload.ts';

export type HostServiceOptions = ServiceOptions & {
  readonly login: Extract<WorkloadLogin, { readonly kind: 'host' }>;
  readonly deliveries: DeliveryClient;
};

interface Received {
  readonly result: DeliveredService;
  /** The result, with what the host already held. */
  readonly state: {
    readonly definition: Definition;
    readonly hostSpiffe: SpiffeSpec;
    readonly secrets: readonly HeldSecret[];
  };
  readonly start: StartOptions;
}

/**
 * The service has discarded a response, and asks again after the delay.
 * To a rollout, that is the same as a lost response.
 */
interface Postponed {
  readonly delayMs: number;
}

/**
 * Runs a service of an enrolled host. The host's delivery requests supply its definition, its KV secrets and its first
 * token. Its workload obtains leases and certificates by itself, so a slow database delays no other service.
 */
export class HostService implements Workload {
  readonly ready: Promise<void>;
  /** Set if the host has a health command for the service. */
  readonly monitor: HealthMonitor | undefined;
  readonly #context: AgentContext;
  readonly #options: HostServiceOptions;
  readonly #service: ServiceWorkload;
  readonly #loop: RefreshLoop;
  /** Set if the host has a reload command for the service. */
  readonly #rollout: HostRollout | undefined;
  #stops: readonly (() => void)[] = [];
  /** Ends the wait for the cluster, so that an outage does not delay the return from a failed trial. */
  #waiting = new AbortController();
  /** Prevents a new token at each poll of a definition that cannot be delivered. */
  #hasReceivedToken = false;
  /** Set while the service discards its responses, because related writes may follow. */
  #debounce: Debounce | undefined;

  constructor(context: AgentContext, options: HostServiceOptions) {
    this.#context = context;
    this.#options = options;
    this.#service = new ServiceWorkload(
      context,
      { ...options, mountPath: options.directory },
      () => this.#rollout?.settled,
    );
    this.ready = this.#service.ready;
    // `#refresh` records its failures.
    this.#loop = new RefreshLoop({ action: '', onError: () => undefined, run: (signal) => this.#refresh(signal) }, 0);
    this.#watch([]);
    options.deliveries.noteChange();
    const { health } = options;
    const getWorkload = (): ServiceWorkload['workload'] => this.#service.workload;
    this.monitor = health && new HealthMonitor(context.log, { ...options, health, getWorkload, delivered: this.ready });
    if (options.reload !== undefined)
      this.#rollout = new HostRollout(context, {
        ...options,
        host: options.login.host,
        saved: this.#service.state?.revision,
        getWorkload,
        wake: () => this.#loop.wake(),
        onFailure: () => this.#waiting.abort(),
      });
  }

  readonly status = (): WorkloadStatus => this.#service.status(this.#rollout, this.monitor);

  readonly stop: Workload['stop'] = async (options) => {
    const stopping = this.#loop.stop();
    this.#waiting.abort();
    await Promise.all([stopping, this.monitor?.stop()]);
    this.#rollout?.stop();
    for (const stop of this.#stops) stop();
    await this.#service.stop(options);
  };

  /**
   * Asks the cluster for changes and delivers them. Returns the delay before the next request, or throws to retry with
   * backoff.
   */
  async #refresh(signal: AbortSignal): Promise<number> {
    this.#waiting = new AbortController();
    let received: Received | Postponed;
    try {
      received = await (this.#rollout ? this.#followRollout(this.#rollout, signal) : this.#followLatest(signal));
      if ('delayMs' in received) return received.delayMs;
      this.#service.recordSuccess();
    } catch (error) {
      if (this.#waiting.signal.aborted) return 0;
      this.#service.recordFailure(error);
      if (error instanceof DeliveryRequestError) return 0;
      // A retry before the next poll or event would get the same answer.
      if (error instanceof DefinitionError) return this.#context.schedule.getDelayMs();
      throw error;
    } finally {
      this.#options.onStatusChange?.();
    }
    requireFinalResults(received.result);
    if (received.state.secrets.some(({ value }) => value === undefined)) throw new Error('a secret is missing');
    return this.#context.schedule.getDelayMs();
  }

  async #followLatest(signal: AbortSignal): Promise<Received | Postponed> {
    const received = await this.#receive(undefined);
    const delayMs = this.#getDebounceDelayMs(received.result);
    if (delayMs > 0) return { delayMs };
    const before = this.#service.state;
    try {
      await this.#service.apply(received.state, signal, received.start);
    } catch (error) {
      // The previous definition stays in use, and still follows its secrets.
      if (error instanceof DefinitionError && before?.secrets !== undefined)
        await this.#service.apply(
          { ...before, secrets: updateSecrets(before.secrets, received.state.secrets) },
          signal,
        );
      throw error;
    }
    return received;
  }

  async #followRollout(rollout: HostRollout, signal: AbortSignal): Promise<Received | Postponed> {
    const before = this.#service.state;
    if (before !== undefined)
      await rollout.undoFailure((revision) => this.#service.apply({ ...before, revision }, signal));
    const exchange = rollout.startExchange();
    const received = await this.#receive(exchange.request);
    const { result, state, start } = received;
    const { assignment, rollout_error: error } = result;
    if (error?.code === 'not-found' || error?.subcode === 'policy') {
      // The host's policy has no rollouts. The service must then not keep old values.
      rollout.reset();
      rollout.health.fail(`changes are delivered without a slot; apply the definition again: ${error.message}`);
      return await this.#followLatest(signal);
    }
    const delayMs = this.#getDebounceDelayMs(result);
    if (delayMs > 0) return { delayMs };
    try {
      if (assignment === undefined) throw error ? toRequestError(error) : new Error('the response has no assignment');
      exchange.finish(assignment);
      requireFinalResults(result);
    } catch (failure) {
      // A removed peer must not wait for the rollout.
      const current = this.#service.state;
      if (current?.revision !== undefined)
        await this.#service.apply(
          { ...current, ...state, secrets: updateSecrets(current.secrets ?? [], state.secrets) },
          signal,
        );
      throw failure;
    }
    const secrets = state.secrets.filter(({ path }) => !assignment.secrets.some((one) => one.path === path));
    await rollout.follow(assignment, state.secrets, (revision) =>
      this.#service.apply({ ...state, secrets, revision }, signal, start),
    );
    return received;
  }

  /** Returns how long to wait for writes that belong to the changes in a response, or 0. */
  #getDebounceDelayMs({ definition, assignment, secrets }: DeliveredService): number {
    const nowMs = this.#context.now();
    const changed = secrets.filter(({ data }) => data !== undefined);
    const isRecent = changed.some(({ written_ms: writtenMs = nowMs }) => nowMs - writtenMs < debounceMsMax);
    // A definition can remove access, and a version without a trial replaces a leaked or deleted one.
    const isUrgent =
      definition !== undefined ||
      (assignment?.is_trial === false && changed.some(({ version }) => version !== undefined));
    const mayWait = secrets.length > 1 && isRecent && !isUrgent;
    const delayMs = mayWait ? (this.#debounce ??= new Debounce()).observe(changed.map(({ data }) => data)) : 0;
    if (delayMs === 0) this.#debounce = undefined;
    return delayMs;
  }

  /** Sends what the host holds. If the service is not one of the host's, it removes the service and throws. */
  async #receive(rollout: RolloutRequest | undefined): Promise<Received> {
    const { service: name, deliveries, hasTokenFile, apiProxy } = this.#options;
    const { state } = this.#service;
    const settled = rollout?.result === 'passed' ? state?.revision : this.#rollout?.settled;
    const secrets = [state, settled, state?.revision].flatMap((one) => one?.secrets ?? []);
    const held = [...new Set([state?.definition, ...secrets].flatMap((one) => one?.etag ?? []))].join(' ') || undefined;
    const firstToken = hasTokenFile === true || apiProxy !== undefined ? 'always' : 'if-needed';
    const token = state === undefined && !this.#hasReceivedToken ? firstToken : undefined;
    const { host, result } = await deliveries.request({ name, held, token, rollout }, this.#waiting.signal);
    if ('error' in result)
      throw toRequestError({ ...result.error, message: `cannot log in as the service: ${result.error.message}` });
    if ('absent' in result) {
      this.#watch([]);
      this.#rollout?.reset();
      await this.#service.stop({ revoke: true });
      throw new DefinitionError(
        `the service "${name}" does not exist, or does not run on the host group "${host.group}"`,
      );
    }
    const { definition = state?.definition, assignment, auth, database_paths: databasePaths } = result;
    if (definition === undefined) throw new Error('the response has no definition');
    this.#watch([...result.secrets.map((one) => one.api_path), ...(assignment?.watched ?? [])]);
    // The change may have come with a revocation, as when the service is created again or a leaked secret is replaced.
    const isChanged = result.definition !== undefined || result.secrets.some(({ data }) => data !== undefined);
    if (isChanged && this.#service.workload?.session !== undefined)
      this.#context.revalidators.wake(this.#options.login.host);
    this.#hasReceivedToken ||= auth !== undefined;
    return {
      result,
      state: { definition, hostSpiffe: parseHostSpiffe(host, name), secrets: mergeSecrets(result.secrets, secrets) },
      start: {
        databasePaths,
        firstSession: { handOver: () => auth && { kind: 'applied', data: {}, auth, address: '' } },
      },
    };
  }

  /**
   * Follows the events of the definition and of `apiPaths`. The new watches start first, so that the subscription stays
   * open.
   */
  #watch(apiPaths: readonly string[]): void {
    const { service, login, deliveries } = this.#options;
    const notify = (): void => {
      deliveries.noteChange();
      this.#loop.wake();
    };
    const watch = this.#context.changes.getWatcher(login.host, deliveries.eventPosition);
    const stops = this.#stops;
    this.#stops = [getDefinitionPath(service), ...new Set(apiPaths)].map((path) => watch(path, notify));
    for (const stop of stops) stop();
  }
}

/** @throws {RequestError} If a retry may obtain a secret that has failed. */
function requireFinalResults({ secrets }: DeliveredService): void {
  const temporary = secrets.flatMap(({ error }) => (error ? toRequestError(error) : [])).find(isTemporary);
  if (temporary !== undefined) throw temporary;
}

function parseHostSpiffe(host: ServiceResponse['host'], service: string): SpiffeSpec {
  const settings = parseJsonSettings({ spiffe_role: host.spiffe_role, login_mount: host.login_mount });
  return {
    ...parseSpiffeRolePath(settings.get('spiffe_role')),
    workload: { name: service },
    login: {
      mount: settings.get('login_mount').asApiPath(),
      audience: host.login_audience,
      role: getLoginRole(service),
    },
  };
}
