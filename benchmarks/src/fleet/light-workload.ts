import { createLoggedHealth, type ItemHealth } from '@lockstep/agent/workload/item-health';
import type { AgentContext } from '@lockstep/agent/workload/context';
import { WorkloadCredentials } from '@lockstep/agent/workload/credentials';
import type { SourceValue, ValueSource } from '@lockstep/agent/workload/source-value';
import { deliveryDelayMs } from '@lockstep/agent/workload/limits';
import type { PinnedSecret, WorkloadOptions, WorkloadStatus, StartedWorkload } from '@lockstep/agent/workload/options';
import { formatRetainedVersion } from '@lockstep/service/retained-version';
import { requireStringField } from '@lockstep/test/support/require-string-field';
import { commonSecret, databaseRole } from './enroll-hosts.ts';
import { recordSvid, type ServiceRecord } from './service-record.ts';

/**
 * A workload without a directory or a socket. The agent's own code obtains and renews its credentials, and it notes
 * them in a record instead of writing files.
 */
export class LightWorkload implements StartedWorkload {
  readonly ready: Promise<void>;
  readonly session: StartedWorkload['session'];
  readonly #context: AgentContext;
  readonly #options: WorkloadOptions;
  readonly #record: ServiceRecord;
  readonly #sources: readonly ValueSource[];
  readonly #credentials: WorkloadCredentials;
  readonly #health = new Map<string, ItemHealth>();
  #setReady: () => void = () => undefined;
  #pinned: readonly PinnedSecret[];
  #timer: NodeJS.Timeout | undefined;
  #isDelivered = false;

  constructor(context: AgentContext, options: WorkloadOptions, record: ServiceRecord) {
    this.#context = context;
    this.#options = options;
    this.#record = record;
    this.#pinned = options.pinned ?? [];
    this.#sources = [{ kind: 'svid' }, ...options.files.flatMap(({ sources }) => sources)];
    this.ready = new Promise((resolve) => (this.#setReady = resolve));
    this.#credentials = new WorkloadCredentials(context, options, undefined, {
      getHealth: (key) => this.#getHealth(key),
      runStep: context.steps.createRunner(),
      onChange: () => this.#scheduleDelivery(),
    });
    this.session = this.#credentials.getOwnSession();
  }

  readonly pin = (secrets: readonly PinnedSecret[]): void => {
    const isChanged = secrets.some(({ value }, index) => value?.version !== this.#pinned[index]?.value?.version);
    if (!isChanged) return;
    this.#pinned = secrets;
    this.#credentials.pin(secrets);
    this.#scheduleDelivery();
  };

  readonly getOutcome: StartedWorkload['getOutcome'] = () => ({ kind: this.#isDelivered ? 'reloaded' : 'pending' });

  readonly getLastReloadMs = (): number => -Infinity;

  readonly listRetained = (): readonly string[] =>
    this.#pinned.flatMap(({ path, value }) =>
      value?.writtenMs === undefined
        ? []
        : formatRetainedVersion({ path, version: Number(value.version), writtenMs: value.writtenMs }),
    );

  readonly status = (): WorkloadStatus => {
    const { name, directory } = this.#options;
    const values = [...this.#sources, { kind: 'token' } as const].map((source) => this.#credentials.getValue(source));
    const expiresMs = Math.min(...values.map((value) => value?.expiresMs ?? Infinity));
    const items = [
      { name: 'credentials', expiresMs, error: undefined, failures: 0 },
      ...[...this.#health].map(([key, { error, failures }]) => ({ name: key, expiresMs: undefined, error, failures })),
    ];
    const isReady = this.#isDelivered && expiresMs > this.#context.now();
    return { name, directory, isReady, isDelivered: isReady, spiffeId: undefined, files: [], items };
  };

  readonly stop = async (): Promise<void> => {
    await this.#credentials.stop();
    clearTimeout(this.#timer);
    await this.#credentials.bundleHolder.close({ withdraw: false });
  };

  #scheduleDelivery(): void {
    this.#timer ??= setTimeout(() => this.#deliver(), deliveryDelayMs);
  }

  #deliver(): void {
    this.#timer = undefined;
    const credentials = this.#credentials;
    const sequences = credentials.getBundleSequences();
    credentials.bundleHolder.register(sequences.keys());
    const svid = credentials.getValue({ kind: 'svid' });
    if (svid === undefined || this.#sources.some((source) => credentials.getValue(source) === undefined)) return;

    const getSecret = (path: string): SourceValue | undefined => {
      const source = this.#sources.find((one) => one.kind === 'secret' && one.path === path);
      return source && credentials.getValue(source);
    };
    this.#record.secretVersion = Number(getSecret(commonSecret)?.fields['version']);
    this.#record.hasLease = getSecret(databaseRole) !== undefined;
    recordSvid(this.#record, {
      serialNumber: String(svid.version),
      expiresMs: Number(svid.expiresMs),
      bundle: requireStringField(svid.fields, 'trust_bundle'),
    });

    credentials.bundleHolder.confirm(sequences);
    credentials.retired.schedule(credentials.retired.entries);
    this.#isDelivered = true;
    this.#setReady();
    this.#options.onStatusChange?.();
  }

  #getHealth(key: string): ItemHealth {
    const { name: workload, onStatusChange } = this.#options;
    const health =
      this.#health.get(key) ?? createLoggedHealth(this.#context.log, { workload, item: key }, onStatusChange);
    this.#health.set(key, health);
    return health;
  }
}
