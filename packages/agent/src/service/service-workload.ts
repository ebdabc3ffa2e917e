import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { RequestError } from '@lockstep/client/request-error';
import { getErrorMessage } from '@lockstep/contract/errors';
import { removeWorkloadDirectory } from '../directory/workload-directory.ts';
import type { FileSpec } from '@lockstep/service/delivery/file-spec';
import type { AgentContext } from '../workload/context.ts';
import { markOutdated } from '../workload/delivered-files.ts';
import { createLoggedHealth, type ItemHealth } from '../workload/item-health.ts';
import type { StateStore } from '../workload/machine.ts';
import type { ServiceSpec, SpiffeSpec, WorkloadOptions, WorkloadStatus, StartedWorkload } from '../workload/options.ts';
import { isTemporary } from '../workload/send-request.ts';
import { revokeWorkload } from '../workload/workload-state.ts';
import type { HealthMonitor } from './health-monitor.ts';
import { type HeldSecret, type Revision, updateSecrets } from './held-secrets.ts';
import type { HostRollout } from './host-rollout.ts';
import { type Definition, parseDelivery } from './read-definition.ts';
import { startWorkload } from '../workload/workload.ts';

export interface ServiceOptions
  extends ServiceSpec,
    Pick<WorkloadOptions, 'directory' | 'stateDirectory' | 'login' | 'onStatusChange'> {
  /** Adapts each of the definition's files to where the service runs. It throws to refuse one. */
  readonly adaptFile?: (file: FileSpec) => FileSpec;
}

/** What saves a new workload some requests. */
export type StartOptions = Pick<WorkloadOptions, 'firstSession' | 'databasePaths'>;

/** The cluster's description of a service. */
interface ServiceState {
  readonly definition: Definition;
  /** The KV secrets that the host has received, except those whose versions a rollout selects. A pod reads its own. */
  readonly secrets?: readonly HeldSecret[];
  /** What a rollout delivers instead of that definition and the latest secrets. */
  readonly revision?: Revision | undefined;
  /** How the host mints the service's SVIDs. A pod mints its own. */
  readonly hostSpiffe?: SpiffeSpec | undefined;
}

type Content = Pick<
  WorkloadOptions,
  'spiffe' | 'loginSpiffe' | 'files' | 'hasTokenFile' | 'relayIdentity' | 'credentialsGeneration'
> & {
  readonly pinnedPaths: readonly string[];
};

interface Running {
  readonly state: ServiceState;
  readonly content: Content;
  readonly workload: StartedWorkload;
}

/** The cluster has answered, and the service cannot follow the answer. */
export class DefinitionError extends Error {}

/**
 * Runs the workload that a service's definition describes, and restarts it when the definition changes. The workload's
 * state keeps the token, and the leases and certificates of unchanged sources. An invalid definition changes nothing.
 * It continues from `stateDirectory` without waiting for the cluster.
 */
export class ServiceWorkload {
  readonly ready: Promise<void>;
  readonly #context: AgentContext;
  readonly #options: ServiceOptions;
  readonly #file: StateStore<ServiceState>;
  readonly #health: ItemHealth;
  readonly #getSettled: (() => Revision | undefined) | undefined;
  #setReady: () => void = () => undefined;
  #running: Running | undefined;
  /** The KV versions that the program had when its files were deleted. */
  #removedVersions: readonly string[] | undefined;
  /** Whether the cluster's last answer was a refusal or an invalid definition, so that the files may be outdated. */
  #isRefused = false;

  /** @param getSettled - Returns the revision with which the next process starts. */
  constructor(context: AgentContext, options: ServiceOptions, getSettled?: () => Revision | undefined) {
    this.#context = context;
    this.#options = options;
    this.#getSettled = getSettled;
    this.ready = new Promise((resolve) => (this.#setReady = resolve));
    const { name: workload, note, isUserRefused } = options;
    if (note !== undefined) context.log(isUserRefused === true ? 'warn' : 'info', note, { workload });
    this.#health = createLoggedHealth(context.log, { workload, item: 'definition' });
    this.#file = context.machine.openStateFile(join(options.stateDirectory, 'service'));
    const saved = this.#file.read((message) => context.log('warn', message, { workload }));
    try {
      if (saved !== undefined) this.#start(saved, this.#parse(saved), { isResumed: true });
    } catch (error) {
      this.recordFailure(error);
    }
  }

  get state(): ServiceState | undefined {
    return this.#running?.state;
  }

  get workload(): StartedWorkload | undefined {
    return this.#running?.workload;
  }

  status(hostRollout?: HostRollout, monitor?: HealthMonitor): WorkloadStatus {
    const { name, directory, service, note, isUserRefused = false } = this.#options;
    const {
      isReady = false,
      isDelivered = false,
      spiffeId,
      files = [],
      items = [],
    } = this.#running?.workload.status() ?? {};
    const { error, failures } = this.#health;
    const { definition, revision } = this.#running?.state ?? {};
    const { health, settled, hasPendingChange } = hostRollout ?? {};
    const rollout = health?.error
      ? [{ name: 'rollout', expiresMs: undefined, error: health.error, failures: health.failures }]
      : [];
    const access = isUserRefused ? [{ name: 'access', expiresMs: undefined, error: note, failures: 1 }] : [];
    return {
      name,
      directory,
      isReady: isReady && error === undefined && !isUserRefused,
      isDelivered: isDelivered && !this.#isRefused && !isUserRefused,
      health: monitor?.state,
      spiffeId,
      // A host reads the service's secrets together with its definition.
      files: error === undefined ? files : files.map(markOutdated),
      items: [
        { name: 'definition', expiresMs: undefined, error, failures },
        ...access,
        ...items,
        ...(monitor ? [monitor.item] : []),
        ...rollout,
      ],
      service: {
        name: service,
        version: (revision?.definition ?? definition)?.version ?? 0,
        revision: settled?.id,
        hasPendingChange,
        retained: this.#running?.workload.listRetained() ?? this.#removedVersions,
        note,
      },
    };
  }

  /** Like `Workload.stop`. After a revocation, `apply` can start the service again. */
  async stop({ revoke }: { readonly revoke: boolean }): Promise<void> {
    await (revoke ? this.#remove() : this.#running?.workload.stop({ revoke }));
  }

  recordSuccess(): void {
    this.#isRefused = false;
    this.#health.succeed();
  }

  recordFailure(error: unknown): void {
    this.#isRefused ||= error instanceof DefinitionError || (error instanceof RequestError && !isTemporary(error));
    this.#health.fail(error);
  }

  /**
   * Delivers and saves a state. Calls must not overlap.
   *
   * @throws {DefinitionError} If the definition is invalid.
   */
  async apply(state: ServiceState, signal: AbortSignal, start: StartOptions = {}): Promise<void> {
    const running = this.#running;
    const isKnown = running !== undefined && isDeepStrictEqual(state, running.state);
    const content = isKnown ? running.content : await this.#context.steps.createRunner()(() => this.#parse(state));
    // Services that start together continue together, so that each of their steps is one batch.
    if (running === undefined) await this.#context.steps.waitForRound();
    signal.throwIfAborted();
    if (running !== undefined && isDeepStrictEqual(content, running.content)) {
      this.#running = { ...running, state };
      running.workload.pin(listPinned(state));
    } else {
      await running?.workload.stop({ revoke: false });
      this.#start(state, content, start);
      this.#context.log(
        'info',
        `delivering version ${(state.revision ?? state).definition.version} of the definition`,
        {
          workload: this.#options.name,
        },
      );
    }
    await this.#file.write({ ...state, revision: this.#getSettled?.() });
  }

  /** @throws {DefinitionError} */
  #parse(state: ServiceState): Content {
    const { definition: newest, revision, hostSpiffe } = state;
    const { definition = newest } = revision ?? {};
    try {
      const { files, spiffe, identity, relayIdentity, credentialsGeneration } = parseDelivery(
        definition,
        newest,
        this.#options.mountPath,
      );
      if (hostSpiffe !== undefined && spiffe === undefined) throw new Error('it has no SPIFFE ID');
      const { adaptFile = (file: FileSpec): FileSpec => file, hasTokenFile = identity.includes('token') } =
        this.#options;
      const paths = files.flatMap(({ sources }) => sources.flatMap((one) => (one.kind === 'secret' ? one.path : [])));
      return {
        files: files.map(adaptFile),
        spiffe: identity.includes('svid') ? (hostSpiffe ?? (spiffe && { ...spiffe, workload: {} })) : undefined,
        loginSpiffe: hostSpiffe,
        hasTokenFile,
        // The host's configuration can ask for the token, which the program then uses itself.
        relayIdentity: relayIdentity.filter((kind) => kind !== 'token' || this.#options.hasTokenFile !== true),
        credentialsGeneration,
        pinnedPaths: [...new Set(paths)].filter((path) => listPinned(state).some((one) => one.path === path)),
      };
    } catch (cause) {
      throw new DefinitionError(
        `version ${definition.version} of the definition cannot be delivered: ${getErrorMessage(cause)}`,
        { cause },
      );
    }
  }

  #start(state: ServiceState, content: Content, start: StartOptions & Pick<WorkloadOptions, 'isResumed'>): void {
    const { startServiceWorkload = startWorkload } = this.#context;
    const workload = startServiceWorkload(this.#context, {
      ...this.#options,
      ...content,
      ...start,
      pinned: listPinned(state),
    });
    this.#running = { state, content, workload };
    void workload.ready.then(this.#setReady);
  }

  /** Deletes the files, revokes the credentials and deletes the state. After a failure, it can be called again. */
  async #remove(): Promise<void> {
    const { directory, stateDirectory, login } = this.#options;
    // Without the definition, a restart cannot deliver the files again.
    await this.#file.remove();
    const workload = this.#running?.workload;
    this.#removedVersions = workload?.listRetained() ?? this.#removedVersions;
    this.#running = undefined;
    if (workload !== undefined) return await workload.stop({ revoke: true });
    removeWorkloadDirectory(directory);
    await revokeWorkload(this.#context, stateDirectory, login.kind === 'host' ? login.host : undefined);
  }
}

const listPinned = ({ revision, secrets = [] }: ServiceState): readonly HeldSecret[] =>
  revision === undefined ? secrets : updateSecrets(revision.secrets, secrets);
