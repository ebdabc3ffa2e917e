import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type ForwardedMount, type OldVault, oldVaultCodec, storedMountsCodec } from './facts.generated.ts';

/**
 * Key of the old Vault's connection settings. Like the mount list, they are read on every request and parsed once per
 * change.
 */
export const oldVaultKey = 'old-vault';
export const forwardedMountsKey = 'mounts';

/** Returns the timer key that ends the pause of a mount's writes. No value is stored at this key. */
export function writeHoldExpiryKey(path: string): string {
  return `hold/${path}`;
}

/** Returns the mount path in a key from `writeHoldExpiryKey`, or undefined for any other key. */
export function parseWriteHoldExpiryKey(dueKey: string): string | undefined {
  return dueKey.startsWith('hold/') ? dueKey.slice('hold/'.length) : undefined;
}

type Readable = Pick<ReadableState, 'get'>;

const none: readonly never[] = [];
const parseVault = memoizeParser((bytes) => oldVaultCodec.decode(bytes));
const parseMounts = memoizeParser((bytes) => storedMountsCodec.decode(bytes).mounts);

/** Returns the old Vault's connection settings, or undefined if no migration is configured. */
export function readOldVault(state: Readable): OldVault | undefined {
  const stored = state.get(oldVaultKey);
  return stored === undefined ? undefined : parseVault(stored);
}

export function readForwardedMounts(state: Readable): readonly ForwardedMount[] {
  const stored = state.get(forwardedMountsKey);
  return stored === undefined ? none : parseMounts(stored);
}

/** Reports whether a mount is forwarded to the old Vault. `mount` must end with a slash. */
export function isForwarded(state: Readable, mount: string): boolean {
  return readForwardedMounts(state).some(({ path }) => path === mount);
}
