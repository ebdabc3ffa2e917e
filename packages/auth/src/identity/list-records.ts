import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { listPage, type PageRequest } from '@lockstep/contract/list-page';
import { mapYielding } from '@lockstep/contract/work-budget';
import { listResultsMax } from './limits.ts';

/**
 * Returns one page of the records under `prefix`. Keys for which `read` returns undefined do not count toward the
 * limit.
 */
export async function listRecords<T>(
  call: Call,
  prefix: string,
  { after, limit }: PageRequest,
  read: (name: string) => T | undefined,
): Promise<readonly T[]> {
  const records: T[] = [];
  // Names are lowercase in storage keys, so the pagination cursor must be too.
  let last = after.toLowerCase();
  for (;;) {
    const names = await listPage(call.state, prefix, { after: last, limit }, listResultsMax);
    records.push(...(await mapYielding(names, read)).filter((record) => record !== undefined));
    if (limit === 0) return records;
    if (records.length >= limit || names.length < limit) return records.slice(0, limit);
    if (call.signal.aborted) throw new LockstepError('deadline-exceeded', 'the list did not finish in time');
    last = names.at(-1) ?? last;
  }
}
