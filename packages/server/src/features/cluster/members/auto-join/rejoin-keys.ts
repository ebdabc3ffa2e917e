import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { PeerMessageCipher } from '@lockstep/core/port';
import { recoveryHistoryStorageKey } from '@lockstep/engine-system/keys';
import { readRecoveries } from '../../../../apply/recoveries.ts';
import { type AutoJoinKeys, deriveAutoJoinKeys } from './protocol.ts';

/** Time after a promotion in which the region's other nodes may join again without an invitation. */
const rejoinWindowMs = 7 * 86_400_000;

/**
 * Derives the keys with which a node that a promotion excluded uses the auto-join protocol.
 * They come from the cluster's keys, so only an unsealed node has them.
 *
 * @throws {LockstepError} `sealed` if `cipher` is undefined.
 */
export function deriveRejoinKeys(cipher: Pick<PeerMessageCipher, 'mac'> | undefined): AutoJoinKeys {
  if (cipher === undefined) throw new LockstepError('sealed', 'Vault is sealed');
  return deriveAutoJoinKeys(new Secret(Buffer.from(cipher.mac(Buffer.from('rejoin')))));
}

/** Throws `denied` unless a recent promotion excluded a member of the promoted region with this API address. */
export function requireMayRejoin({ state, now }: Pick<Call, 'state' | 'now'>, address: string): void {
  const recovery = readRecoveries(state).at(-1);
  const windowMs = rejoinWindowMs - state.rewoundMs(recoveryHistoryStorageKey);
  if (recovery?.rejoiningAddresses.includes(address) !== true || now > recovery.atMs + windowMs)
    throw new LockstepError('denied', `no recent promotion has excluded ${address}: the node needs an invitation`);
}
