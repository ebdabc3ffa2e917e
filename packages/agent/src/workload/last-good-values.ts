import { isDeepStrictEqual } from 'node:util';
import { getErrorMessage } from '@lockstep/contract/errors';
import { renderFile } from '../files/render-file.ts';
import { getSourceKey, type SourceValue, type ValueSource } from './source-value.ts';
import { type ItemHealth } from './item-health.ts';
import { renderedBytesMax } from './limits.ts';
import type { RunStep } from './step-queue.ts';
import type { WorkloadFile } from './workload-files.ts';

type GetValue = (source: ValueSource) => SourceValue | undefined;
type Values = Map<string, SourceValue | undefined>;

/** By `getSourceKey`. */
export type SavedValues = { readonly [key: string]: SourceValue | undefined };

export interface LastGoodOptions {
  readonly files: readonly WorkloadFile[];
  readonly getLatest: GetValue;
  readonly saved: SavedValues;
  /** Returns the health that reports why a source keeps its previous value. */
  readonly getHealth: (key: string) => ItemHealth;
  readonly runStep: RunStep;
  /** Defaults to `measureFile`. */
  readonly measure?: typeof measureFile;
}

/**
 * Keeps a secret's previous value while its latest one breaks a file, for example because a field is missing.
 * The file then still follows its other sources. A value that expires is never kept.
 */
export class LastGoodValues {
  readonly #options: LastGoodOptions;
  readonly #sources: ReadonlyMap<string, ValueSource>;
  #good: Values;
  #renderedBytes = 0;

  constructor(options: LastGoodOptions) {
    this.#options = options;
    this.#sources = new Map(options.files.flatMap(({ sources }) => sources.map((one) => [getSourceKey(one), one])));
    this.#good = new Map([...this.#readLatest()].map(([key, value]) => [key, value && (options.saved[key] ?? value)]));
  }

  /** Returns the values to render, as of the time of the call. Calls must not overlap. */
  async select(signal: AbortSignal): Promise<GetValue> {
    const latest = this.#readLatest();
    const changed = [...latest.keys()].filter((key) => isChanged(this.#good.get(key), latest.get(key)));
    const errors = new Map<string, string>();
    const values = new Map(latest);
    this.#renderedBytes = 0;
    // Fields can move from one secret to another, so the changes are first tried together.
    const broken = [...(await this.#findErrors(this.#options.files, changed, latest, signal)).keys()];
    if (broken.length > 0) {
      for (const key of changed) values.set(key, this.#good.get(key));
      const brokenBefore = await this.#findErrors(broken, changed, values, signal);
      const files = broken.filter((file) => !brokenBefore.has(file));
      for (const key of changed) {
        const [error] = (await this.#findErrors(files, [key], values.set(key, latest.get(key)), signal)).values();
        if (error === undefined) continue;
        values.set(key, this.#good.get(key));
        errors.set(key, error);
      }
    }
    for (const key of latest.keys()) {
      if (errors.has(key)) this.#options.getHealth(key).fail(errors.get(key));
      else this.#options.getHealth(key).succeed();
    }
    this.#good = values;
    return (source) => values.get(getSourceKey(source));
  }

  /** Returns the values that differ from the latest ones. */
  save(): SavedValues {
    const latest = this.#readLatest();
    return Object.fromEntries([...this.#good].filter(([key, good]) => isChanged(good, latest.get(key))));
  }

  #readLatest(): Values {
    return new Map([...this.#sources].map(([key, source]) => [key, this.#options.getLatest(source)]));
  }

  /** Renders those of `files` that use one of the sources `keys`. */
  async #findErrors(
    files: readonly WorkloadFile[],
    keys: readonly string[],
    values: Values,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<WorkloadFile, string>> {
    const { measure = measureFile } = this.#options;
    const errors = new Map<WorkloadFile, string>();
    for (const file of keys.length === 0 ? [] : files) {
      signal.throwIfAborted();
      const own = file.sources.map(getSourceKey);
      const fields = own.flatMap((key) => values.get(key) ?? []).map((value) => value.fields);
      const isAffected = fields.length === own.length && own.some((key) => keys.includes(key));
      if (!isAffected || this.#renderedBytes > renderedBytesMax) continue;
      try {
        this.#renderedBytes += await this.#options.runStep(() => measure(file, fields));
      } catch (error) {
        errors.set(file, getErrorMessage(error));
      }
    }
    return errors;
  }
}

/** Returns the size of a file with the fields of its sources. It throws if they do not fit. */
export function measureFile(file: WorkloadFile, fields: readonly SourceValue['fields'][]): number {
  return renderFile(file.format, fields).input.length;
}

function isChanged(good: SourceValue | undefined, latest: SourceValue | undefined): boolean {
  if (good === undefined || latest === undefined || (good.expiresMs ?? latest.expiresMs) !== undefined) return false;
  return !isDeepStrictEqual(good.fields, latest.fields);
}
