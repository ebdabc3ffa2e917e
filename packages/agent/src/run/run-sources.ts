import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { type BackgroundError, reportError } from '@lockstep/client/rotation/refresh-loop';
import { SecretSnapshot } from '../changes/secret-snapshot.ts';
import { openSource, type Source, type SourceClient, type SourceOptions } from '../sources/source.ts';
import { buildVariables, type ResolvedVariable, resolveVariables, type VariableOptions } from './environment.ts';
import { listPaths } from '@lockstep/service/delivery/variables';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import type { SourceValue } from '../workload/source-value.ts';
import type { RunFiles } from './run-files.ts';
import { planVariables, type RunPlan } from './run-plan.ts';

export interface RunSourcesOptions {
  readonly getSourceOptions: (path: string, plan: RunPlan) => SourceOptions;
  readonly variableOptions: VariableOptions;
  /** Cancels the work on files. */
  readonly signal: AbortSignal;
  readonly now: () => number;
  readonly log: (message: string) => void;
  readonly onError: (error: BackgroundError) => void;
  /** Called when a variable or a file may have changed. */
  readonly onChange: () => void;
}

/**
 * The plan of one run, and its sources. Each path has one source, so that a user name and a password come from the same
 * lease, in variables and in files.
 */
export class RunSources {
  readonly snapshot: SecretSnapshot;
  readonly #sources = new Map<string, Source>();
  readonly #options: RunSourcesOptions;
  /** The last plan for which every source could be read. */
  #plan = planVariables([]);
  /** The last plan that was asked for. Its sources stay open, so that a retry creates no further lease. */
  #wanted = this.#plan;
  /** Set from the first plan that has files. */
  #files: RunFiles | undefined;

  constructor(options: RunSourcesOptions) {
    this.snapshot = new SecretSnapshot(this.#sources, options.now, () => this.noteChange());
    this.#options = options;
  }

  /** The open sources by path. The map follows later changes. */
  get byPath(): ReadonlyMap<string, Source> {
    return this.#sources;
  }

  get plan(): RunPlan {
    return this.#plan;
  }

  /** The plan that is in use, and the one that was asked for since. */
  get plans(): readonly RunPlan[] {
    return [this.#plan, this.#wanted];
  }

  /** The digest of each file, by its name. */
  get fileDigests(): ReadonlyMap<string, string> {
    return this.#files?.digests ?? new Map();
  }

  /**
   * Opens the sources that `plan` adds, writes its files, and then uses it. Calls must not overlap.
   *
   * @param prepare - Called when the sources are open, and before their values are used.
   * @throws {RequestError} With a line for each secret that cannot be read. The earlier plan then stays in use.
   * @throws {MappingError} If a mapping or a file does not fit its secret, with the same effect.
   */
  async use(client: SourceClient, plan: RunPlan, prepare?: () => Promise<void>): Promise<void> {
    this.#wanted = plan;
    if (this.#files !== undefined && isDeepStrictEqual(plan, this.#plan)) return;
    const origins = listOrigins(plan);
    const open = async (path: string): Promise<void> => {
      try {
        this.#sources.set(path, await openSource(client, this.#options.getSourceOptions(path, plan)));
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        throw new RequestError({ ...error.outcome, message: `${origins.get(path)}: ${error.message}` });
      }
    };
    const added = [...origins.keys()].filter((path) => !this.#sources.has(path));
    const results = await Promise.allSettled(added.map(open));
    this.snapshot.update();
    const errors: readonly Error[] = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    const [first] = errors;
    if (first instanceof RequestError)
      throw new RequestError({ ...first.outcome, message: errors.map(({ message }) => message).join('\n') });
    if (first !== undefined) throw first;
    await prepare?.();
    buildVariables(plan.mappings, (path) => this.#getLatest(path)?.fields ?? {}, this.#options.variableOptions);
    if (plan.files.length > 0 && plan.folder !== undefined) this.#files ??= await this.#openFiles(client, plan.folder);
    await this.#files?.use(plan);
    this.#plan = plan;
  }

  /** Call it when the fields of a source have changed. */
  noteChange(): void {
    if (this.#files === undefined) this.#options.onChange();
    else this.#files.noteChange();
  }

  /** Brings the variables and the files up to date for the command's next start. */
  async prepareRestart(): Promise<void> {
    const { signal, onError } = this.#options;
    await this.snapshot.prepareRestart(signal);
    await this.#files?.update().catch((error: unknown) => {
      if (!signal.aborted) reportError({ onError }, 'write the files', error);
    });
  }

  /** @throws {MappingError} If a secret has changed, and no longer fits its mapping. */
  buildVariables(): ReadonlyMap<string, string> {
    return buildVariables(this.#mappings, (path) => this.#getFields(path), this.#options.variableOptions);
  }

  /** Returns the variables with their sources. Throws like `buildVariables`. */
  resolveVariables(): readonly ResolvedVariable[] {
    return resolveVariables(this.#mappings, (path) => this.#getFields(path), this.#options.variableOptions);
  }

  /** Returns the secret texts that the files may have. */
  revealFileValues(): readonly string[] {
    return this.#files?.revealValues() ?? [];
  }

  /** Reports whether a variable is a literal of the definition, and so no secret. */
  isLiteral(variable: string): boolean {
    return this.#mappings.some(({ kind, name }) => kind === 'value' && name === variable);
  }

  /** Revokes the leases that the result of `buildVariables` does not have. Call it when the command has that result. */
  async revokeReplaced(): Promise<void> {
    const used = this.plans.flatMap((plan) => [...listOrigins(plan).keys()]);
    await Promise.all(
      [...this.#sources].map(([path, source]) => {
        if (used.includes(path)) return source.revokeReplaced();
        this.#sources.delete(path);
        this.snapshot.update();
        return source.close({ revoke: true });
      }),
    );
  }

  /** Resolves when no file is written any more. Abort `signal` first. */
  async stopWriting(): Promise<void> {
    await this.#files?.stopWriting();
  }

  async close(options: { readonly revoke: boolean }): Promise<void> {
    await this.snapshot.stop();
    await Promise.all([this.#files?.close(), ...[...this.#sources.values()].map((source) => source.close(options))]);
  }

  /** The variables change in the same step as the files. */
  get #mappings(): readonly Mapping[] {
    return (this.#files?.plan ?? this.#plan).mappings;
  }

  /** Loads the code for files and certificates only when a plan needs it. */
  async #openFiles(client: SourceClient, directory: string): Promise<RunFiles> {
    const { RunFiles } = await import('./run-files.ts');
    const { variableOptions, onChange } = this.#options;
    return new RunFiles({
      ...this.#options,
      directory,
      client,
      getSecret: (path) => this.#getLatest(path),
      checkVariables: (mappings, getFields) => void buildVariables(mappings, getFields, variableOptions),
      onDelivery: onChange,
    });
  }

  #getFields(path: string): JsonObject {
    return this.#files?.getFields(path) ?? this.#getLatest(path)?.fields ?? {};
  }

  #getLatest(path: string): SourceValue | undefined {
    const source = this.#sources.get(path);
    return (
      source && { fields: this.snapshot.get(path)?.fields ?? source.revealFields(), expiresMs: source.expiresAtMs }
    );
  }
}

/** Returns the first mapping or file that uses each path. */
function listOrigins({ mappings, files }: RunPlan): ReadonlyMap<string, string> {
  const origins = new Map<string, string>();
  for (const mapping of mappings)
    for (const path of listPaths([mapping])) if (!origins.has(path)) origins.set(path, mapping.origin);
  for (const { name, sources } of files)
    for (const source of sources)
      if (source.kind === 'secret' && !origins.has(source.path)) origins.set(source.path, `files.${name}`);
  return origins;
}
