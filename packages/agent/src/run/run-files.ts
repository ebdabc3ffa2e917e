import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { type BackgroundError, RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import { getErrorMessage } from '@lockstep/contract/errors';
import { getOperatingSystem } from '@lockstep/platform/operating-system';
import { replaceFileSync } from '@lockstep/platform/replace-file';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import { listPaths } from '@lockstep/service/delivery/variables';
import { revealSourceFields } from '../relay/address.ts';
import { DeliveredFiles } from '../workload/delivered-files.ts';
import { ItemHealth } from '../workload/item-health.ts';
import { LastGoodValues, measureFile } from '../workload/last-good-values.ts';
import { deliveryDelayMs } from '../workload/limits.ts';
import type { Requester } from '../workload/options.ts';
import type { SourceValue, ValueSource } from '../workload/source-value.ts';
import { StepQueue } from '../workload/step-queue.ts';
import { FileRenderer, type FileSet, type WorkloadFile } from '../workload/workload-files.ts';
import { MappingError } from './mappings.ts';
import { RunCertificates } from './run-certificates.ts';
import type { RunPlan } from './run-plan.ts';

/** Interval between the checks whether someone has deleted or edited a file. */
const repairIntervalMs = 60_000;

export interface RunFilesOptions {
  readonly directory: string;
  readonly client: Requester;
  /** Returns the latest value of a path that the run has opened. */
  readonly getSecret: (path: string) => SourceValue | undefined;
  /** Throws if the mappings do not fit the fields. */
  readonly checkVariables: (mappings: readonly Mapping[], getFields: (path: string) => JsonObject) => void;
  /** Cancels the work. */
  readonly signal: AbortSignal;
  readonly now: () => number;
  readonly log: (message: string) => void;
  readonly onError: (error: BackgroundError) => void;
  /** Called after each delivery in the background. */
  readonly onDelivery: () => void;
}

interface Delivery {
  readonly plan: RunPlan;
  readonly lastGood: LastGoodValues;
  readonly renderer: FileRenderer;
  /** The values that the files have. */
  readonly getValue: (source: ValueSource) => SourceValue | undefined;
  readonly rendered: FileSet;
}

/**
 * Writes the files of one run with the agent's renderer, and keeps them current. As on a host, a secret whose new value
 * breaks a file or a variable keeps its last value in all of them.
 */
export class RunFiles {
  readonly #options: RunFilesOptions;
  readonly #runStep = new StepQueue().createRunner();
  readonly #certificates: RunCertificates;
  readonly #delivered: DeliveredFiles;
  readonly #loop: RefreshLoop;
  #delivery: Delivery | undefined;
  /** Renderings and writes must not overlap. */
  #work: Promise<unknown> = Promise.resolve();

  constructor(options: RunFilesOptions) {
    this.#options = options;
    this.#certificates = new RunCertificates({ ...options, runStep: this.#runStep, onChange: () => this.noteChange() });
    this.#delivered = new DeliveredFiles({ directory: options.directory, access: { kind: 'agent' } });
    const run = async (): Promise<number> => {
      await this.update();
      options.onDelivery();
      return repairIntervalMs;
    };
    this.#loop = new RefreshLoop({ action: 'write the files', run, onError: options.onError }, repairIntervalMs);
  }

  /** The plan whose files were last written. */
  get plan(): RunPlan | undefined {
    return this.#delivery?.plan;
  }

  /** The digest of each written file, by its name. */
  get digests(): ReadonlyMap<string, string> {
    return new Map(this.#delivery?.rendered.files.map(({ name, digest }) => [name, digest]));
  }

  /** Returns the fields of a secret that agree with the written files. */
  getFields(path: string): JsonObject | undefined {
    return this.#delivery?.getValue({ kind: 'secret', path })?.fields;
  }

  /** Returns the secret texts that the files may have. */
  revealValues(): readonly string[] {
    const sources = this.#delivery?.plan.files.flatMap((file) => file.sources) ?? [];
    return sources.flatMap((source) => {
      const fields = this.#delivery?.getValue(source)?.fields ?? {};
      return listTexts(source.kind === 'secret' ? fields : [fields['private_key'], fields['password']]);
    });
  }

  /**
   * Obtains the plan's certificates, and writes all of its files or none. Its secrets must be open.
   *
   * @throws {RequestError | MappingError} The earlier files then stay in use.
   */
  async use(plan: RunPlan): Promise<void> {
    await this.#certificates.open(plan.files, this.#options.signal);
    await this.#enqueue(async () => {
      const errors: string[] = [];
      const getHealth = this.#createHealths((message) =>
        this.plan === plan ? this.#options.log(`the command keeps its last values: ${message}`) : errors.push(message),
      );
      const saved = this.#delivery?.renderer.save() ?? [];
      const renderer = new FileRenderer(plan.files, saved, ({ name }) => getHealth(name, `files.${name}: `));
      const lastGood = this.#createLastGood(plan, (key) => getHealth(key, `${JSON.parse(key).path}: `));
      const delivery = await this.#render({ plan, renderer, lastGood });
      if (!delivery.rendered.isComplete) throw new MappingError(errors.join('\n'));
      await this.#write(delivery).catch((cause: unknown) => {
        throw new MappingError(`cannot write the files: ${getErrorMessage(cause)}`, { cause });
      });
    });
    await this.#certificates.closeOthers(plan.files);
  }

  /** Writes the latest values soon, so that changes that arrive together cause one restart. */
  noteChange(): void {
    this.#loop.wake(deliveryDelayMs);
  }

  /** Writes the latest values now. */
  update(): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#delivery !== undefined) await this.#write(await this.#render(this.#delivery));
    });
  }

  /** Resolves when no file is written any more. Abort `signal` first. */
  async stopWriting(): Promise<void> {
    await this.#loop.stop();
    await this.#work;
  }

  async close(): Promise<void> {
    await this.#certificates.closeOthers([]);
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const result = this.#work.then(work);
    this.#work = result.catch(() => undefined);
    return result;
  }

  #createHealths(report: (message: string) => void): (key: string, prefix: string) => ItemHealth {
    const healths = new Map<string, ItemHealth>();
    return (key, prefix) => {
      const health = healths.get(key) ?? new ItemHealth((error) => error !== undefined && report(prefix + error));
      healths.set(key, health);
      return health;
    };
  }

  #createLastGood(plan: RunPlan, getHealth: (key: string) => ItemHealth): LastGoodValues {
    const { mappings } = plan;
    const paths = listPaths(mappings);
    const sources = paths.map((path) => ({ kind: 'secret', path }) as const);
    const variables: WorkloadFile = { name: 'env', sources, format: { kind: 'variables', mappings } };
    return new LastGoodValues({
      files: [variables, ...plan.files],
      getLatest: (source) => this.#getLatest(plan, source),
      saved: {},
      getHealth,
      runStep: this.#runStep,
      measure: (file, fields) => {
        if (file !== variables) return measureFile(file, fields);
        this.#options.checkVariables(mappings, (path) => fields[paths.indexOf(path)] ?? {});
        return 0;
      },
    });
  }

  #getLatest({ fileRelays }: RunPlan, source: ValueSource): SourceValue | undefined {
    if (source.kind === 'secret') return this.#options.getSecret(source.path);
    if (source.kind === 'certificate') return this.#certificates.getValue(source);
    const relay = fileRelays.find(({ rolePath }) => source.kind === 'relay' && source.rolePath === rolePath);
    return relay && { fields: revealSourceFields(relay.port, relay.password), expiresMs: undefined };
  }

  async #render(parts: Pick<Delivery, 'plan' | 'lastGood' | 'renderer'>): Promise<Delivery> {
    const { signal } = this.#options;
    const getValue = await parts.lastGood.select(signal);
    return { ...parts, getValue, rendered: await parts.renderer.render(getValue, this.#runStep, signal) };
  }

  async #write(delivery: Delivery): Promise<void> {
    this.#options.signal.throwIfAborted();
    if (getOperatingSystem() === 'windows') this.#writeWithoutLinks(delivery.rendered);
    else await this.#delivered.write(delivery.rendered);
    this.#delivery = delivery;
  }

  /** On Windows, a symbolic link needs a privilege, so the files are replaced one at a time. */
  #writeWithoutLinks({ files }: FileSet): void {
    const { directory } = this.#options;
    const written = this.digests;
    const present = readdirSync(directory);
    for (const { name, digest, base64 } of files)
      if (written.get(name) !== digest || !present.includes(name))
        replaceFileSync(join(directory, name), Buffer.from(base64, 'base64'), join(directory, '..new'));
    for (const name of written.keys())
      if (!files.some((file) => file.name === name)) rmSync(join(directory, name), { force: true });
  }
}

function listTexts(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(listTexts) : [];
}
