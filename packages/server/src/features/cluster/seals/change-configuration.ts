import { LockstepError } from '@lockstep/contract/errors';
import type { Consensus } from '@lockstep/core/port';
import type { SealConfiguration } from '@lockstep/seal/seal-configuration';
import { encodeControlEntry } from '../../../apply/control-entry.ts';
import type { SealController } from '../../../apply/seal-controller.ts';
import type { PendingWrites } from '../../../apply/pending-writes.ts';
import { commitControlEntry } from './commit-control.ts';

/** Maximum attempts to change the seal configuration. During a restore, every attempt fails. */
const sealChangeAttemptsMax = 8;

export interface SealChangeDependencies {
  readonly sealController: SealController;
  readonly consensus: Pick<Consensus, 'proposeControl' | 'status'>;
  readonly pendingWrites: PendingWrites;
}

/**
 * Commits a new seal configuration from any unsealed node. `buildNext` derives it from the current one, and is called
 * again if a concurrent change wins.
 */
export async function changeSealConfiguration(
  deps: SealChangeDependencies,
  buildNext: () => SealConfiguration | Promise<SealConfiguration>,
): Promise<SealConfiguration> {
  for (let attempt = 1; attempt <= sealChangeAttemptsMax; attempt++) {
    const seal = await buildNext();
    const data = encodeControlEntry({ seal, bootstrap: new Uint8Array(0), restore: undefined });
    await commitControlEntry(deps, data, 'the seal configuration change');
    if (deps.sealController.hasAdopted(seal)) return seal;
  }
  throw new LockstepError(
    'contended',
    'another seal change or a restore is in progress; nothing was changed, try again',
  );
}

/** Adds a new key version to the keyring. Older versions remain available for decryption. */
export async function rotateKeyring(deps: SealChangeDependencies, wallMs: () => number): Promise<SealConfiguration> {
  const { sealController, consensus } = deps;
  return await changeSealConfiguration(deps, () =>
    sealController.barrier.prepareRotation({ nowMs: wallMs(), lastIndex: consensus.status().raft.lastIndex }),
  );
}
