import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type ForwardedMount, type OldVault, oldVaultCodec, storedMountsCodec } from './facts.generated.ts';

/** Both are looked at with every request, and parsed once for each change. */
export const oldVaultKey = 'old-vault';
export const forwardedKey = 'mounts';

/** Falls due when the writes to a mount have waited long enough. Nothing stands there. */
export function holdEndsKey(path: string): string {
  return `hold/${path}`;
}

/** Undefined for a key of something else. */
export function heldPathOf(dueKey: string): string | undefined {
  return dueKey.startsWith('hold/') ? dueKey.slice('hold/'.length) : undefined;
}

type Readable = Pick<ReadableState, 'get'>;

const none: readonly never[] = [];
const parseVault = memoise((bytes) => oldVaultCodec.decode(bytes));
const parseMounts = memoise((bytes) => storedMountsCodec.decode(bytes).mounts);

/** Undefined where nothing is moved in. */
export function readOldVault(state: Readable): OldVault | undefined {
  const stored = state.get(oldVaultKey);
  return stored === undefined ? undefined : parseVault(stored);
}

export function readForwarded(state: Readable): readonly ForwardedMount[] {
  const stored = state.get(forwardedKey);
  return stored === undefined ? none : parseMounts(stored);
}

/** `mount` ends with a slash. */
export function isForwarded(state: Readable, mount: string): boolean {
  return readForwarded(state).some(({ path }) => path === mount);
}
