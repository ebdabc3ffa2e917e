import { memoise, type ReadableState } from '@lockstep/contract/state';
import { type MessageCodec, message, repeatedEmbed, text, uint } from '@lockstep/contract/wire';
import { type ForwardedMount, forwardedMount, type OldVault, oldVault } from './facts.ts';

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

/** As in protos/lockstep/facts/forwarding/v1/records.proto. */
export const storedMounts: MessageCodec<{ readonly mounts: readonly ForwardedMount[] }> = message({
  mounts: repeatedEmbed(1, forwardedMount),
});

/** See journal.ts. */
export interface Journal {
  readonly id: string;
  /** Writes that were noted since it started. */
  readonly count: number;
}

export const storedJournal: MessageCodec<Journal> = message({ id: text(1), count: uint(2) });

const none: readonly never[] = [];
const parseVault = memoise((bytes) => oldVault.decode(bytes));
const parseMounts = memoise((bytes) => storedMounts.decode(bytes).mounts);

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
