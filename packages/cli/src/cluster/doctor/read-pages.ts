import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { formatValue } from '../../program/output.ts';

/** Number of pages that one run reads. They cover half a million mounts, keys and roles. */
const pagesMax = 250;

/**
 * Reads the pages that follow `firstPage` of a report that has the fields `from` and `next`.
 *
 * @param field - The response field that holds a page's items.
 * @returns The items of all pages, and the position of the first unread page. The position is empty if none is left.
 */
export async function readPages(
  api: ApiClient,
  { path, field }: { readonly path: string; readonly field: string },
  firstPage: JsonObject,
): Promise<{ readonly items: readonly JsonObject[]; readonly next: string }> {
  const pages = [firstPage];
  const getNext = (): string => formatValue(pages.at(-1)?.['next'] ?? '');
  while (getNext() !== '' && pages.length < pagesMax)
    pages.push((await api.call('read', path, { from: getNext() })).data ?? {});
  return { items: pages.flatMap((page) => [page[field]].flat().filter(isJsonObject)), next: getNext() };
}
