// Pagination for list endpoints.
import type { Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField, type FieldValues } from '@lockstep/contract/fields';
import { createPageLimitField } from '@lockstep/contract/list-page';
import type { ReadableState } from '@lockstep/contract/state';
import { serialNumberTextLengthMax } from '@lockstep/x509/limits';
import type { PkiFact } from '../facts.generated.ts';

/** Default page size of a list. A truncated list carries a warning. */
const listLimitDefault = 100_000;

export type PaginationParams = FieldValues<typeof pageFields>;
export const pageFields = {
  after: textField({ default: '', max: serialNumberTextLengthMax, description: 'start listing after this key' }),
  limit: createPageLimitField(listLimitDefault, `maximum number of keys; 0 means ${listLimitDefault}`),
};

export interface Page {
  /** Storage keys in this page, without their common prefix. */
  readonly names: readonly string[];
  readonly isTruncated: boolean;
}

/** Reads one page of keys under `prefix`, starting after `after`, and strips the prefix. */
export async function readStorageKeyPage(
  state: ReadableState,
  prefix: string,
  { after, limit }: PaginationParams,
): Promise<Page> {
  const pageSize = limit === 0 ? listLimitDefault : limit;
  // Appending U+0000 gives the smallest key greater than `after`.
  const from = after === '' ? prefix : `${prefix}${after}\0`;
  const keys = await state.keys({ prefix, from, limit: pageSize + 1 });
  return { names: keys.slice(0, pageSize).map((key) => key.slice(prefix.length)), isTruncated: keys.length > pageSize };
}

/** Builds a list reply, with a warning if it is truncated. Throws `not-found` for an empty list, as Vault does. */
export function buildListReply(
  { names, isTruncated: isCut }: Page,
  formatName: (rest: string) => string,
): Decision<PkiFact> {
  if (names.length === 0) throw new LockstepError('not-found', '');
  const data = { keys: names.map(formatName) };
  return {
    reply: isCut ? { data, warnings: [formatTruncationWarning(names.length, data.keys.at(-1) ?? '')] } : { data },
  };
}

export function formatTruncationWarning(count: number, last: string): string {
  return `the list was truncated after ${count} keys; continue with after=${last}`;
}
