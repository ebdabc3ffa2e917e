import type { JsonObject } from '@lockstep/client/client';
import { RequestError } from '@lockstep/client/request-error';
import { SecretSnapshot } from '../changes/secret-snapshot.ts';
import { openSource, type Source, type SourceClient, type SourceOptions } from '../sources/source.ts';
import { buildVariables, type ResolvedVariable, resolveVariables, type VariableOptions } from './environment.ts';
import { listPaths } from '@lockstep/service/delivery/variables';
import type { Mapping } from '@lockstep/service/delivery/file-spec';

/**
 * Returns the current mappings. With restarts, it is called again in each poll interval.
 *
 * @throws {RequestError | MappingError}
 */
export type ReadMappings = (client: SourceClient, signal: AbortSignal) => Promise<readonly Mapping[]>;

/**
 * The mappings of one run, and their sources. Each path has one source, so that a user name and a password come from
 * the same lease.
 */
export class RunSources {
  readonly snapshot: SecretSnapshot;
  readonly #sources = new Map<string, Source>();
  readonly #getOptions: (path: string) => SourceOptions;
  readonly #variableOptions: VariableOptions;
  /** The last mappings for which every source could be read. */
  #mappings: readonly Mapping[] = [];
  /** The last mappings that were asked for. Their sources stay open, so that a retry creates no further lease. */
  #wanted: readonly Mapping[] = [];

  constructor(
    getOptions: (path: string) => SourceOptions,
    now: () => number,
    onChange: () => void,
    variableOptions: VariableOptions,
  ) {
    this.snapshot = new SecretSnapshot(this.#sources, now, onChange);
    this.#getOptions = getOptions;
    this.#variableOptions = variableOptions;
  }

  /** The open sources by path. The map follows later changes. */
  get byPath(): ReadonlyMap<string, Source> {
    return this.#sources;
  }

  /** The mappings that are in use, and those that were asked for since. */
  get mappings(): readonly Mapping[] {
    return [...this.#mappings, ...this.#wanted];
  }

  /**
   * Opens the sources that `mappings` add, and then uses the mappings. Calls must not overlap.
   *
   * @throws {RequestError} With a line for each secret that cannot be read. The earlier mappings then stay in use.
   * @throws {MappingError} If a mapping does not fit its secret, with the same effect.
   */
  async use(client: SourceClient, mappings: readonly Mapping[]): Promise<void> {
    this.#wanted = mappings;
    const open = async (path: string): Promise<void> => {
      try {
        this.#sources.set(path, await openSource(client, this.#getOptions(path)));
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        const origin = mappings.find((mapping) => listPaths([mapping]).includes(path))?.origin;
        throw new RequestError({ ...error.outcome, message: `${origin}: ${error.message}` });
      }
    };
    const added = listPaths(mappings).filter((path) => !this.#sources.has(path));
    const results = await Promise.allSettled(added.map(open));
    this.snapshot.update();
    const errors: readonly Error[] = results.flatMap((result) => (result.status === 'rejected' ? [result.reason] : []));
    const [first] = errors;
    if (first instanceof RequestError)
      throw new RequestError({ ...first.outcome, message: errors.map(({ message }) => message).join('\n') });
    if (first !== undefined) throw first;
    this.#buildVariables(mappings);
    this.#mappings = mappings;
  }

  /** @throws {MappingError} If a secret has changed, and no longer fits its mapping. */
  buildVariables(): ReadonlyMap<string, string> {
    return this.#buildVariables(this.#mappings);
  }

  /** Returns the variables with their sources. Throws like `buildVariables`. */
  resolveVariables(): readonly ResolvedVariable[] {
    return resolveVariables(this.#mappings, (path) => this.#getFields(path), this.#variableOptions);
  }

  /** Reports whether a variable is a literal of the definition, and so no secret. */
  isLiteral(variable: string): boolean {
    return this.#mappings.some(({ kind, name }) => kind === 'value' && name === variable);
  }

  /** Revokes the leases that the result of `buildVariables` does not have. Call it when the command has that result. */
  async revokeReplaced(): Promise<void> {
    const used = listPaths(this.mappings);
    await Promise.all(
      [...this.#sources].map(([path, source]) => {
        if (used.includes(path)) return source.revokeReplaced();
        this.#sources.delete(path);
        this.snapshot.update();
        return source.close({ revoke: true });
      }),
    );
  }

  async close(options: { readonly revoke: boolean }): Promise<void> {
    await this.snapshot.stop();
    await Promise.all([...this.#sources.values()].map((source) => source.close(options)));
  }

  #buildVariables(mappings: readonly Mapping[]): ReadonlyMap<string, string> {
    return buildVariables(mappings, (path) => this.#getFields(path), this.#variableOptions);
  }

  #getFields(path: string): JsonObject {
    return this.snapshot.get(path)?.fields ?? this.#sources.get(path)?.revealFields() ?? {};
  }
}
