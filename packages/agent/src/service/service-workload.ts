import assert from 'node:assert/strict';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { resolveUndefinedOnAbort } from '@lockstep/client/waits';
import { RequestError } from '@lockstep/client/request-error';
import { pickRenewalDelayMs, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import { removeWorkloadDirectory } from '../directory/workload-directory.ts';
import type { FileSpec } from '@lockstep/service/delivery/file-spec';
import type { Hold } from '../changes/revalidator.ts';
import type { LoginMethod } from '../login/login-methods.ts';
import { openSession, type Session } from '../login/session.ts';
import type { AgentContext } from '../workload/context.ts';
import { buildSvidLogin } from '../workload/credentials.ts';
import { createLoggedHealth, describeError, type ItemHealth } from '../workload/item-health.ts';
import type {
  HostSession,
  ServiceSpec,
  SpiffeSpec,
  Workload,
  WorkloadOptions,
  WorkloadStatus,
} from '../workload/options.ts';
import { StateFile } from '../workload/state-file.ts';
import { type StartedWorkload, startWorkload } from '../workload/workload.ts';
import { revokeWorkload } from '../workload/workload-state.ts';
import type { Placement } from './host-identity.ts';
import { HostRollout } from './host-rollout.ts';
import type { Revision } from './read-revision.ts';
import { type Definition, getDefinitionPath, parseDelivery, readDefinition } from './read-definition.ts';

export interface ServiceOptions extends ServiceSpec, Pick<WorkloadOptions, 'directory' | 'stateDirectory'> {
  readonly login:
    | { readonly kind: 'own'; readonly login: LoginMethod }
    | {
        readonly kind: 'host';
        readonly host: HostSession;
        readonly readPlacement: (service: string) => Promise<Placement>;
      };
  /** Adapts each of the definition's files to where the service runs. It throws to refuse one. */
  readonly adaptFile?: (file: FileSpec) => FileSpec;
}

/**
 * Runs the workload that a service's definition describes, and restarts it when the definition changes. The workload's state keeps
 * the token, and the leases and certificates of unchanged sources. An invalid definition changes nothing. Like `startWorkload`, it
 * logs and retries every failure, and continues from `stateDirectory` if the cluster is unreachable.
 */
export function startService(context: AgentContext, options: ServiceOptions): Workload {
  return new RunningService(context, options);
}

/** The cluster's description of a service. */
interface ServiceState {
  readonly definition: Definition;
  /** What a rollout delivers instead of that definition and the latest secrets. */
  readonly revision?: Revision | undefined;
  /** How the host mints the service's SVIDs. A pod mints its own. */
  readonly hostSpiffe?: SpiffeSpec | undefined;
}

type Content = Pick<WorkloadOptions, 'spiffe' | 'files'> & { readonly pinnedPaths: readonly string[] };

interface Running {
  readonly state: ServiceState;
  readonly content: Content;
  readonly workload: StartedWorkload;
}

/** The cluster has answered, and the service cannot follow the answer. */
class DefinitionError extends Error {}

class RunningService implements Workload {
  readonly ready: Promise<void>;
  readonly #context: AgentContext;
  readonly #options: ServiceOptions;
  readonly #file: StateFile<ServiceState>;
  readonly #health: ItemHealth;
  readonly #loop: RefreshLoop;
  /** Set on a host that has a reload command for the service. */
  readonly #rollout: HostRollout | undefined;
  #setReady: () => void = () => undefined;
  #stopWatching: () => void = () => undefined;
  #hold: Hold | undefined;
  #running: Running | undefined;
  /** The KV versions that the program had when its files were deleted. */
  #removedVersions: readonly string[] | undefined;
  /** Has read the definition during the current refresh, because no workload had a token. */
  #firstSession: Session | undefined;
  /** Whether the cluster's last answer was a refusal or an invalid definition, so that the files may be outdated. */
  #isRefused = false;

  constructor(context: AgentContext, options: ServiceOptions) {
    this.#context = context;
    this.#options = options;
    this.ready = new Promise((resolve) => (this.#setReady = resolve));
    const { name: workload, note, isUserRefused, login } = options;
    if (note !== undefined) context.log(isUserRefused === true ? 'warn' : 'info', note, { workload });
    this.#health = createLoggedHealth(context.log, { workload, item: 'definition' });
    this.#file = new StateFile(join(options.stateDirectory, 'service'));
    const onError = (error: Error): void => this.#recordFailure(error.cause);
    this.#loop = new RefreshLoop({ action: '', onError, run: (signal) => this.#refresh(signal) }, 0);
    if (login.kind === 'host') this.#watch(login.host);
    const saved = this.#file.read((message) => context.log('warn', message, { workload }));
    if (login.kind === 'host' && options.reload !== undefined)
      this.#rollout = new HostRollout(context, {
        ...options,
        host: login.host,
        saved: saved?.revision,
        getWorkload: () => this.#running?.workload,
        wake: () => this.#loop.wake(),
      });
    try {
      if (saved !== undefined) this.#start(saved, this.#parse(saved));
    } catch (error) {
      this.#recordFailure(error);
    }
  }

  readonly status = (): WorkloadStatus => {
    const { name, directory, service, note, isUserRefused = false } = this.#options;
    const { isReady = false, spiffeId, files = [], items = [] } = this.#running?.workload.status() ?? {};
    const { error, failures } = this.#health;
    const { definition, revision } = this.#running?.state ?? {};
    const { health, settled, hasPendingChange } = this.#rollout ?? {};
    const rollout = health?.error
      ? [{ name: 'rollout', expiresMs: undefined, error: health.error, failures: health.failures }]
      : [];
    const access = isUserRefused ? [{ name: 'access', expiresMs: undefined, error: note, failures: 1 }] : [];
    return {
      name,
      directory,
      isReady: isReady && !this.#isRefused && !isUserRefused,
      spiffeId,
      files,
      items: [{ name: 'definition', expiresMs: undefined, error, failures }, ...access, ...items, ...rollout],
      service: {
        name: service,
        version: (revision?.definition ?? definition)?.version ?? 0,
        revision: settled?.id,
        hasPendingChange,
        retained: this.#running?.workload.listRetained() ?? this.#removedVersions,
        note,
      },
    };
  };

  readonly stop = async ({ revoke }: { readonly revoke: boolean }): Promise<void> => {
    await this.#loop.stop();
    this.#rollout?.stop();
    this.#stopWatching();
    this.#hold?.clear();
    await (revoke ? this.#remove() : this.#running?.workload.stop({ revoke }));
  };

  /** Reads the definition and follows it. Returns the delay before the next poll. */
  async #refresh(signal: AbortSignal): Promise<number> {
    this.#hold?.clear();
    try {
      if (this.#rollout === undefined)
        await this.#apply({ ...(await this.#read(signal)), revision: undefined }, signal);
      else await this.#followRollout(this.#rollout, signal);
      this.#isRefused = false;
      this.#health.succeed();
      if (this.#holdDefinition()) return Infinity;
    } catch (error) {
      // A retry before the next poll or event would get the same answer.
      if (!(error instanceof DefinitionError)) throw error;
      this.#recordFailure(error);
    } finally {
      // Unless the workload has taken the token, it owns nothing, so it is left to expire if its revocation fails.
      await this.#firstSession?.logOut();
      this.#firstSession = undefined;
    }
    return pickRenewalDelayMs(2 * this.#context.refreshIntervalMs);
  }

  async #followRollout(rollout: HostRollout, signal: AbortSignal): Promise<void> {
    const before = this.#running?.state;
    if (before !== undefined) await rollout.undoFailure((revision) => this.#apply({ ...before, revision }, signal));
    // The two requests share a batch. Only the read finds out that the service has been deleted.
    const [read, exchange] = await Promise.allSettled([this.#read(signal), rollout.exchange(signal)]);
    if (read.status === 'rejected') throw read.reason;
    if (exchange.status === 'rejected') {
      // A removed peer must not wait for the rollout.
      if (read.value.revision !== undefined) await this.#apply(read.value, signal);
      throw exchange.reason;
    }
    const client = this.#running?.workload.session ?? this.#firstSession;
    assert(client !== undefined, 'a session has read the definition');
    await rollout.follow(client, (revision) => this.#apply({ ...read.value, revision }, signal), signal);
  }

  /** Returns false if the definition must be polled. */
  #holdDefinition(): boolean {
    const { service, login } = this.#options;
    const [session, etag] = [this.#running?.workload.session, this.#running?.state.definition.etag];
    if (session === undefined || etag === undefined) return false;
    this.#hold = this.#context.revalidators.openHold(login.kind === 'host' ? login.host : session, () =>
      this.#loop.wake(),
    );
    const isRolloutHeld = this.#rollout?.watch(session) ?? true;
    return this.#hold.set(session, { kind: 'read', path: getDefinitionPath(service), etag }) && isRolloutHeld;
  }

  #recordFailure(error: unknown): void {
    const isRefusal = error instanceof RequestError && !isTransientFailure(error.outcome);
    this.#isRefused ||= isRefusal || error instanceof DefinitionError;
    this.#health.fail(error);
  }

  async #read(signal: AbortSignal): Promise<ServiceState> {
    const { service, login } = this.#options;
    const { state, workload } = this.#running ?? {};
    if (workload?.session === undefined) {
      if (login.kind === 'own') return { definition: await this.#readWithNewToken(login.login, signal) };
      const hostSpiffe = await this.#place(login, signal);
      return { hostSpiffe, definition: await this.#readWithNewToken(buildSvidLogin(login.host, hostSpiffe), signal) };
    }
    try {
      return { ...state, definition: await readDefinition(workload.session, service, signal) };
    } catch (error) {
      if (login.kind === 'own' || state === undefined) throw error;
      // The service's tokens end when it is deleted or moves, so only the host can find out why the read has failed.
      const hostSpiffe = await this.#place(login, signal);
      if (!isDeepStrictEqual(hostSpiffe, state.hostSpiffe)) await this.#apply({ ...state, hostSpiffe }, signal);
      throw error;
    }
  }

  /** The workload, which keeps the service's token, cannot start without a definition. */
  async #readWithNewToken(login: LoginMethod, signal: AbortSignal): Promise<Definition> {
    const { client, connection } = this.#context;
    this.#firstSession = openSession(client, { connection, login, onError: () => undefined });
    return await readDefinition(this.#firstSession, this.#options.service, signal);
  }

  /** Returns how the host mints the service's SVIDs. If the service is not one of the host's, it removes the service and throws. */
  async #place(
    { readPlacement }: ServiceOptions['login'] & { readonly kind: 'host' },
    signal: AbortSignal,
  ): Promise<SpiffeSpec> {
    const placement = await resolveUndefinedOnAbort(readPlacement(this.#options.service), signal);
    if (placement === undefined) throw signal.reason;
    if (placement.kind === 'placed') return placement.spiffe;
    await this.#remove();
    throw new DefinitionError(
      `the service "${this.#options.service}" does not exist, or does not run on the host group "${placement.group}"`,
    );
  }

  async #apply(state: ServiceState, signal: AbortSignal): Promise<void> {
    const running = this.#running;
    const isKnown = running !== undefined && isDeepStrictEqual(state, running.state);
    const content = isKnown ? running.content : await this.#context.steps.createRunner()(() => this.#parse(state));
    // Services that start together continue together, so that each of their steps is one batch.
    if (running === undefined) await this.#context.steps.waitForRound();
    signal.throwIfAborted();
    if (running !== undefined && isDeepStrictEqual(content, running.content)) {
      this.#running = { ...running, state };
      running.workload.pin(state.revision?.secrets ?? []);
    } else {
      await running?.workload.stop({ revoke: false });
      this.#start(state, content);
      this.#context.log(
        'info',
        `delivering version ${(state.revision ?? state).definition.version} of the definition`,
        {
          workload: this.#options.name,
        },
      );
    }
    await this.#file.write({ ...state, revision: this.#rollout?.settled });
  }

  /** @throws {DefinitionError} */
  #parse({ definition: newest, revision, hostSpiffe }: ServiceState): Content {
    const { definition = newest, secrets = [] } = revision ?? {};
    try {
      const { files, spiffe } = parseDelivery(definition, newest);
      if (hostSpiffe !== undefined && spiffe === undefined) throw new Error('it has no SPIFFE ID');
      const { adaptFile = (file: FileSpec): FileSpec => file } = this.#options;
      return {
        files: files.map(adaptFile),
        spiffe: hostSpiffe ?? (spiffe && { ...spiffe, workload: {} }),
        pinnedPaths: secrets.map(({ path }) => path),
      };
    } catch (cause) {
      throw new DefinitionError(
        `version ${definition.version} of the definition cannot be delivered: ${describeError(cause)}`,
        { cause },
      );
    }
  }

  #start(state: ServiceState, content: Content): void {
    const options = { ...this.#options, ...content, needsToken: true, firstSession: this.#firstSession };
    const workload = startWorkload(this.#context, { ...options, pinned: state.revision?.secrets });
    this.#running = { state, content, workload };
    void workload.ready.then(this.#setReady);
    if (this.#options.login.kind === 'own' && workload.session !== undefined) this.#watch(workload.session);
  }

  #watch(session: HostSession): void {
    this.#stopWatching();
    const watch = this.#context.changes.getWatcher(session);
    this.#stopWatching = watch(getDefinitionPath(this.#options.service), () => this.#loop.wake());
  }

  /** Deletes the files, revokes the credentials and deletes the state. After a failure, it can be called again. */
  async #remove(): Promise<void> {
    const { directory, stateDirectory, login } = this.#options;
    // Without the definition, a restart cannot deliver the files again.
    await this.#file.remove();
    this.#rollout?.reset();
    const workload = this.#running?.workload;
    this.#removedVersions = workload?.listRetained() ?? this.#removedVersions;
    this.#running = undefined;
    if (workload !== undefined) return await workload.stop({ revoke: true });
    removeWorkloadDirectory(directory);
    await revokeWorkload(this.#context, stateDirectory, login.kind === 'host' ? login.host : undefined);
  }
}
