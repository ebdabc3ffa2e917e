import { readTimedRecord, shiftFieldsBack } from '@lockstep/contract/cluster-time';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type ForwardedMount,
  type SourceVault,
  sourceVaultCodec,
  type SourceVaultUse,
  sourceVaultUseCodec,
  storedMountsCodec,
} from './facts.generated.ts';

/** Storage key of the connection settings for the Vault server being migrated from. */
export const sourceVaultStorageKey = 'old-vault';
export const forwardedMountsKey = 'mounts';
export const sourceVaultUsePrefix = 'use/';

export function mountStateKey(path: string): string {
  return `state/${path}`;
}

export function sourceVaultUseKey({ kind, mount }: Pick<SourceVaultUse, 'kind' | 'mount'>): string {
  return `${sourceVaultUsePrefix}${kind}/${mount}`;
}

/** A migration can pause writes to a mount. Returns the key of the scheduled job that resumes them. */
export function resumeMountWritesJobKey(path: string): string {
  return `hold/${path}`;
}

/** Extracts the mount path from a key built by `resumeMountWritesJobKey`. Returns undefined for any other key. */
export function parseResumeMountWritesJobKey(dueKey: string): string | undefined {
  return dueKey.startsWith('hold/') ? dueKey.slice('hold/'.length) : undefined;
}

type Readable = Pick<ReadableState, 'get' | 'rewoundMs'>;

const none: readonly never[] = [];
const parseVault = memoizeParser((bytes) => sourceVaultCodec.decode(bytes));
const parseMounts = memoizeParser((bytes) => storedMountsCodec.decode(bytes).mounts);

/**
 * Returns the connection settings for the Vault server being migrated from, or undefined if no migration is configured.
 */
export function readSourceVaultConfig(state: Readable): SourceVault | undefined {
  const stored = state.get(sourceVaultStorageKey);
  return stored === undefined ? undefined : parseVault(stored);
}

export function readForwardedMounts(state: Readable): readonly ForwardedMount[] {
  const stored = state.get(forwardedMountsKey);
  if (stored === undefined) return none;
  const mounts = parseMounts(stored);
  const rewoundMs = state.rewoundMs(forwardedMountsKey);
  return rewoundMs === 0 ? mounts : mounts.map((mount) => shiftFieldsBack(mount, ['heldUntilMs'], rewoundMs));
}

/**
 * Reports whether a mount's requests are forwarded to the Vault server being migrated from. `mount` must end with a
 * slash.
 */
export function isMountForwarded(state: Readable, mount: string): boolean {
  return readForwardedMounts(state).some(({ path }) => path === mount);
}

/** Returns the latest recorded use of the source Vault at a key from {@link sourceVaultUseKey}. */
export function readSourceVaultUse(state: Readable, key: string): SourceVaultUse | undefined {
  return readTimedRecord(state, key, sourceVaultUseCodec.decode, ['timeMs']);
}

/** Returns the stored migration state of a mount: `switched`, `reverted` or an empty string. */
export function readStoredMountState(state: Readable, path: string): string {
  return new TextDecoder().decode(state.get(mountStateKey(path)));
}
