import { pickRenewalDelayMs, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import type { Hold } from '../changes/revalidator.ts';
import { openSession } from '../login/session.ts';
import type { AgentContext } from '../workload/context.ts';
import type { Workload, WorkloadLogin } from '../workload/options.ts';
import { getDefinitionPath, readDefinition } from './read-definition.ts';
import { DefinitionError, type ServiceOptions, ServiceWorkload } from './service-workload.ts';

export type PodServiceOptions = ServiceOptions & { readonly login: Extract<WorkloadLogin, { readonly kind: 'own' }> };

/** Runs a service that logs in by itself, and reads its definition and its secrets with its own token. */
export class PodService implements Workload {
  readonly ready: Promise<void>;
  readonly status: Workload['status'];
  readonly #context: AgentContext;
  readonly #options: PodServiceOptions;
  readonly #service: ServiceWorkload;
  readonly #loop: RefreshLoop;
  #stopWatching: () => void = () => undefined;
  #hold: Hold | undefined;

  constructor(context: AgentContext, options: PodServiceOptions) {
    this.#context = context;
    this.#options = options;
    this.#service = new ServiceWorkload(context, options);
    this.ready = this.#service.ready;
    this.status = () => this.#service.status();
    const onError = (error: Error): void => this.#service.recordFailure(error.cause);
    this.#loop = new RefreshLoop({ action: '', onError, run: (signal) => this.#refresh(signal) }, 0);
    this.#watch();
  }

  readonly stop: Workload['stop'] = async (options) => {
    await this.#loop.stop();
    this.#stopWatching();
    this.#hold?.clear();
    await this.#service.stop(options);
  };

  /** Reads the definition and follows it. Returns the delay before the next poll. */
  async #refresh(signal: AbortSignal): Promise<number> {
    const { client, connection, refreshIntervalMs } = this.#context;
    const { service, login } = this.#options;
    this.#hold?.clear();
    // The workload, which keeps the service's token, cannot start without a definition.
    // This session logs in only if it is used.
    const firstSession = openSession(client, { connection, login: login.login, onError: () => undefined });
    try {
      const definition = await readDefinition(this.#service.workload?.session ?? firstSession, service, signal);
      await this.#service.apply({ definition }, signal, { firstSession });
      this.#service.recordSuccess();
      if (this.#holdDefinition(definition.etag)) return Infinity;
    } catch (error) {
      // A retry before the next poll or event would get the same answer.
      if (!(error instanceof DefinitionError)) throw error;
      this.#service.recordFailure(error);
    } finally {
      this.#watch();
      // Unless the workload has taken the token, it owns nothing, so it is left to expire if its revocation fails.
      await firstSession.logOut();
    }
    return pickRenewalDelayMs(2 * refreshIntervalMs);
  }

  /** Returns false if the definition must be polled. */
  #holdDefinition(etag: string | undefined): boolean {
    const session = this.#service.workload?.session;
    if (session === undefined || etag === undefined) return false;
    this.#hold = this.#context.revalidators.openHold(session, () => this.#loop.wake());
    return this.#hold.set(session, { kind: 'read', path: getDefinitionPath(this.#options.service), etag });
  }

  /** The new watch starts first, so that the subscription of an unchanged session stays open. */
  #watch(): void {
    const session = this.#service.workload?.session;
    const stop = this.#stopWatching;
    if (session === undefined) return;
    const watch = this.#context.changes.getWatcher(session);
    this.#stopWatching = watch(getDefinitionPath(this.#options.service), () => this.#loop.wake());
    stop();
  }
}
