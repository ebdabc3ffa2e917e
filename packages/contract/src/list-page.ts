// Paginates list requests with the `after` and `limit` fields, as OpenBao does.
import { LockstepError } from './errors.ts';
import { type FieldSpecs, type FieldSpec, integerField, textField } from './fields.ts';
import type { ReadableState } from './state.ts';

export interface PageRequest {
  readonly after: string;
  /** Maximum number of names to return; 0 means no limit. */
  readonly limit: number;
}

/**
 * Declares the `limit` field of a list request. Both 0 and -1 mean "no limit", because OpenBao's clients send either.
 */
export function createPageLimitField(
  max: number,
  description = 'Maximum number of results; 0 returns all',
): FieldSpec<number> {
  const spec = integerField({ description, default: 0, max });
  return { ...spec, parse: (name, raw) => (raw === -1 || raw === '-1' ? 0 : spec.parse(name, raw)) };
}

/** Maximum keys per page, which limits a response to a few megabytes. */
const pageKeysMax = 20_000;
/** Number of keys per range read. Other requests run between reads. */
const keysPerRead = 1_000;

/** Pagination fields for routes that use `listPage` or `slicePage`. */
export const listPageFields: FieldSpecs<PageRequest> = {
  after: textField({ description: 'Start after this name', default: '' }),
  limit: createPageLimitField(pageKeysMax),
};

/**
 * Returns one page of the keys under `prefix`, in byte order and with the prefix removed.
 *
 * @param max - Maximum number of keys for a request without a limit.
 * @throws {LockstepError} `failed-precondition` above `max`, because a truncated list would look complete.
 * @example
 * const names = await listPage(call.state, 'role/', { after: 'web', limit: 100 }, 10_000);
 */
export async function listPage(
  state: ReadableState,
  prefix: string,
  { after, limit }: PageRequest,
  max: number,
): Promise<readonly string[]> {
  const wanted = limit === 0 ? max + 1 : limit;
  const keys: string[] = [];
  for (let from = after === '' ? prefix : `${prefix}${after}\0`; keys.length < wanted; from = `${keys.at(-1)}\0`) {
    const read = await state.keys({ prefix, from, limit: Math.min(keysPerRead, wanted - keys.length) });
    keys.push(...read);
    if (read.length < keysPerRead) break;
  }
  if (limit === 0 && keys.length > max)
    throw new LockstepError(
      'failed-precondition',
      `there are more than ${max} keys here; list them in pages with after and limit`,
    );
  return keys.map((key) => key.slice(prefix.length));
}

/** Returns one page of a short in-memory list, which must be sorted by ASCII id. */
export function slicePage<T extends { readonly id: string }>(
  all: readonly T[],
  { after, limit }: PageRequest,
): readonly T[] {
  return all.filter(({ id }) => id > after).slice(0, limit === 0 ? undefined : limit);
}
