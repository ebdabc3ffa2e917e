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
 * Commits a new seal configuration from any unsealed node. `buildNext` derives it from the current one, and is called
 * again if a concurrent change wins.
 */
export async function changeConfiguration(
  parts: ConfigurationParts,
  make: () => SealConfiguration | Promise<SealConfiguration>,
): Promise<SealConfiguration> {
  for (let attempt = 1; attempt <= decisionAttemptsMax; attempt++) {
    const seal = await make();
    const data = encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore: undefined });
    await commitControl(parts, data, 'the seal configuration change');
    if (parts.keeper.hasAdopted(seal)) return seal;
  }
  throw new LockstepError(
    'contended',
    'another seal change or a restore is in progress; nothing was changed, try again',
  );
}

/** Adds a new key version to the keyring. Older versions remain available for decryption. */
export async function rotateKeyring(parts: ConfigurationParts, wallMs: () => number): Promise<SealConfiguration> {
  const { keeper, consensus } = parts;
  return await changeConfiguration(parts, () =>
    keeper.barrier.rotated({ nowMs: wallMs(), lastIndex: consensus.status().raft.lastIndex }),
  );
}
