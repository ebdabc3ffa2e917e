// Reservations order the requests that compete for a key. They affect only who commits first: expectations alone keep
// the state correct. See docs/design/conflicts.md.
import { hash } from 'node:crypto';
import type { MountId } from '@lockstep/contract/ids';
import { memoizeParser, type ReadableState, type WritableState } from '@lockstep/contract/state';
import { internalMountId } from '@lockstep/storage/mounts';
import type { LogEntryWriteBuffer } from '@lockstep/storage/state-db';
import { reservationLifetimeMs } from '../limits.ts';
import { type KeysReserved, type StoredReservations, storedReservationsCodec } from './facts.generated.ts';

/** Maximum reservations in the cluster, which share one record. Apply depends on it. */
const reservationsMax = 128;
/** Maximum reservations of one tenant, which leaves room for others. Apply depends on it. */
export const reservationsPerTenantMax = 32;

/** A storage key of a mount. */
export interface MountKey {
  readonly mount: MountId;
  readonly key: string;
}

const storageKey = 'reservations';
const parseReservations = memoizeParser(storedReservationsCodec.decode);

/** Returns the reservations that have not expired at the cluster time `nowMs`, oldest first. */
export function readReservations(state: Pick<ReadableState, 'get'>, nowMs: number): StoredReservations {
  const stored = state.get(storageKey);
  const all = stored === undefined ? storedReservationsCodec.initial : parseReservations(stored);
  if (all.reservations.length === 0) return all;
  // After a rewind of the cluster time, a reservation may lie in the future.
  return {
    ...all,
    reservations: all.reservations.filter(({ atMs }) => Math.abs(nowMs - atMs) < reservationLifetimeMs),
  };
}

/** Ends the holder's reservation, and adds its new one after all others. A reservation above a limit is not stored. */
export function applyReservation(
  state: WritableState,
  { holder, tenant, keyHashes }: KeysReserved,
  atMs: number,
): undefined {
  const before = readReservations(state, atMs);
  const reservations = before.reservations.filter((other) => other.holder !== holder);
  const hasRoom =
    reservations.length < reservationsMax &&
    reservations.filter((other) => other.tenant === tenant).length < reservationsPerTenantMax;
  const sequence = before.lastSequence + 1;
  if (hasRoom && keyHashes.length > 0) reservations.push({ holder, tenant, keyHashes, sequence, atMs });
  state.put(storageKey, storedReservationsCodec.encode({ reservations, lastSequence: sequence }));
}

/** Returns a key that the open transaction has written, and that a reservation up to `sequence` covers. */
export function findReservedWrite(writer: LogEntryWriteBuffer, sequence: number, nowMs: number): MountKey | undefined {
  const { reservations } = readReservations(writer.mount(internalMountId), nowMs);
  const reserved = new Set(reservations.flatMap((one) => (one.sequence <= sequence ? one.keyHashes : [])));
  if (reserved.size === 0) return undefined;
  const [written] = writer.listTransactionChanges((mount, key) => reserved.has(hashKey({ mount, key })));
  return written && { mount: written.mount, key: written.key };
}

/** Shortens a key to 96 bits, which bounds the size of the stored reservations. */
export function hashKey({ mount, key }: MountKey): string {
  return hash('sha256', `${mount}/${key}`, 'base64url').slice(0, 16);
}
