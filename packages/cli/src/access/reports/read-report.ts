import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { CliError, remoteErrorExitCode } from '../../program/failure.ts';

/** The server's limit for one page. */
export const pageItemsMax = 1_000;
/** Keeps a table on one screen. */
export const tableRowsDefault = 20;

interface ReportQuery {
  readonly operation: 'read' | 'write';
  readonly path: string;
  readonly fields: JsonObject;
  /** The number of items to read of each list. May be infinite. */
  readonly limit: number;
}

/** Reads a report whose JSON has the type `T`, and joins its pages. */
export async function readReport<T extends JsonObject>(api: ApiClient, query: ReportQuery): Promise<T> {
  const { operation, path, fields, limit } = query;
  const readPage = async (offset: number): Promise<T> => {
    const range = { offset, limit: Math.min(limit - offset, pageItemsMax) };
    return decodeReport(await api.forLookup().call(operation, path, { ...fields, ...range }));
  };
  const report = await readPage(0);
  const lists = listPages(report);
  const end = Math.min(limit, Math.max(...lists.map(({ total }) => total)));
  for (let offset = pageItemsMax; offset < end; offset += pageItemsMax)
    for (const { key, items } of listPages(await readPage(offset)))
      lists.find((list) => list.key === key)?.items.push(...items);
  return report;
}

/** Returns a response's data as a type that the server and the CLI share. */
export function decodeReport<T extends JsonObject>({ data }: NodeResponse): T {
  if (data === undefined) throw new CliError(remoteErrorExitCode, 'the response has no data');
  return data as T;
}

/** Reports whether a list in `report` has more items than were read. */
export function isTruncated(report: JsonObject): boolean {
  return listPages(report).some(({ items, total }) => items.length < total);
}

interface FoundPage {
  readonly key: string;
  readonly items: unknown[];
  readonly total: number;
}

function listPages(value: unknown, key = ''): readonly FoundPage[] {
  // A list with `counts` is a sample of credentials, and has no further pages.
  if (!isJsonObject(value) || 'counts' in value) return [];
  const { items, total } = value;
  if (Array.isArray(items) && typeof total === 'number') return [{ key, items, total }];
  return Object.entries(value).flatMap(([name, inner]) => listPages(inner, `${key}/${name}`));
}
