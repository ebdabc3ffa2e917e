import type { Secret } from './secret.ts';
import type { WritableState } from './state.ts';

/**
 * The mount option that marks the copy of a source Vault's mount. The source still rotates the mount's passwords and
 * revokes its leases, so the copy must not change any external system. `sys/import/take-over` removes the option.
 */
export const awaitsTakeOverOption = 'awaits_take_over';

export function awaitsTakeOver(options: { readonly [key: string]: string }): boolean {
  return options[awaitsTakeOverOption] === 'true';
}

/** The latest time in a staged entry, in Unix milliseconds: the end of the year 9999, as in RFC 3339. */
export const stagedTimeMsMax = 253_402_300_799_999;

/** Storage prefix of a mount's leases and static roles that await the take-over. Disabling the mount deletes them. */
export const stagedPrefix = 'staged/';

/** Stores a staged entry. An empty value deletes it. */
export function applyStagedEntry(
  state: WritableState,
  { key, value }: { readonly key: string; readonly value: Secret },
): undefined {
  const bytes = value.reveal();
  if (bytes.length === 0) state.delete(stagedPrefix + key);
  else state.put(stagedPrefix + key, bytes);
}
