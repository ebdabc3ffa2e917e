import { LockstepError } from '@lockstep/contract/errors';
import type { Consensus } from '@lockstep/core/port';
import type { SealConfiguration } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry } from '../../apply/control-entry.ts';
import { decisionAttemptsMax } from '../../limits.ts';
import type { SealKeeper } from '../../apply/seal-keeper.ts';
import type { PendingWrites } from '../../apply/pending-writes.ts';
import { commitControl } from './commit-control.ts';

export interface ConfigurationParts {
  readonly keeper: SealKeeper;
  readonly consensus: Pick<Consensus, 'proposeControl' | 'status'>;
  readonly pendingWrites: PendingWrites;
}

/**
 * Changes how the cluster is sealed, on any node that is unsealed: `make` takes the configuration in force one further. Where another
 * change was faster, it is made again.
 */
export async function changeConfiguration(
  parts: ConfigurationParts,
  make: () => SealConfiguration | Promise<SealConfiguration>,
): Promise<SealConfiguration> {
  for (let attempt = 1; attempt <= decisionAttemptsMax; attempt++) {
    const seal = await make();
    const data = encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore: undefined });
    await commitControl(parts, data, 'the change of the seals');
    if (parts.keeper.hasAdopted(seal)) return seal;
  }
  throw new LockstepError(
    'contended',
    'the seals are being changed by others, or a restore is being put in place; nothing was changed, try again',
  );
}

/** Puts a fresh key version on top of the keyring. Every older one still opens. */
export async function rotateKeyring(parts: ConfigurationParts, wallMs: () => number): Promise<SealConfiguration> {
  const { keeper, consensus } = parts;
  return await changeConfiguration(parts, () =>
    keeper.barrier.rotated({ nowMs: wallMs(), lastIndex: consensus.status().raft.lastIndex }),
  );
}
