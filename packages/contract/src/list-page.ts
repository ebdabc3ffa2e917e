// Pagination of LIST by `after` and `limit`, as in OpenBao.
import { LockstepError } from './errors.ts';
import { type FieldsOf, type FieldSpec, integerField, textField } from './fields.ts';
import type { ReadableState } from './state.ts';

export interface PageRequest {
  readonly after: string;
  /** 0 means no limit. */
  readonly limit: number;
}

/** Reads -1 as 0: OpenBao's clients send either for "no limit". */
export function limitField(max: number, description = 'Return at most this many; 0 returns all'): FieldSpec<number> {
  const spec = integerField({ description, default: 0, max });
  return { ...spec, parse: (name, raw) => (raw === -1 || raw === '-1' ? 0 : spec.parse(name, raw)) };
}

/** Keys in one response: a few megabytes at most. */
const pageKeysMax = 20_000;
/** Keys of one range read. Other requests run between reads. */
const keysPerRead = 1_000;

/** The fields of a list that `listPage` or `slicePage` answers. */
export const listPageFields: FieldsOf<PageRequest> = {
  after: textField({ description: 'Start after this name', default: '' }),
  limit: limitField(pageKeysMax),
};

/** The names below `prefix`, in byte order. Without a limit it refuses more than `max`, because a truncated list would look complete. */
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

/** One page of a short list that is sorted by its ASCII ids. */
export function slicePage<T extends { readonly id: string }>(
  all: readonly T[],
  { after, limit }: PageRequest,
): readonly T[] {
  return all.filter(({ id }) => id > after).slice(0, limit === 0 ? undefined : limit);
}
