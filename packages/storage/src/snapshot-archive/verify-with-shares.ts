import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { Secret } from '@lockstep/contract/secret';
import { Barrier } from '@lockstep/seal/barrier';
import { unwrapRootKeyWithShamirKey } from '@lockstep/seal/root-key';
import { decodeSealConfiguration, type SealConfiguration, findShamirSeal } from '@lockstep/seal/seal-configuration';
import { UnsealShareCollector } from '@lockstep/seal/shamir/share-collection';
import { extractSnapshotArchive } from './archive.ts';
import { inspectSnapshotStream } from './inspect-snapshot.ts';
import { SavedSnapshotParser } from './saved-file.ts';

type NextShare = (submitted: number, threshold: number) => Promise<string>;

/**
 * Authenticates a snapshot offline by decrypting every chunk with the snapshot's own keyring.
 *
 * @param openFile - Returns the file's bytes from the start. Called twice.
 * @param nextShare - Returns one key share, in hexadecimal or base64.
 * @returns The snapshot's SHA-256, in hexadecimal.
 * @throws {LockstepError} If a share is wrong, the file was modified, or its seal has no key shares.
 */
export async function verifySnapshotWithShares(
  openFile: () => AsyncIterable<Uint8Array>,
  nextShare: NextShare,
): Promise<string> {
  const seal = decodeSealConfiguration((await inspectSnapshotStream(openFile())).seal);
  const rootKey = await recoverRootKey(seal, nextShare);
  const barrier = new Barrier({ clusterId: seal.clusterId, random: randomBytes });
  try {
    barrier.unseal(seal, rootKey);
    const sealer = barrier.snapshots();
    assert(sealer !== undefined);
    const parser = new SavedSnapshotParser({
      onChunk: (ciphertext, associatedData) => sealer.open(associatedData, ciphertext).fill(0),
    });
    for await (const data of extractSnapshotArchive(openFile())) parser.push(data);
    return parser.finish().id;
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    throw new LockstepError('invalid-input', "the file was modified: its own keys don't decrypt it", { cause });
  } finally {
    barrier.seal();
    rootKey.wipe();
  }
}

async function recoverRootKey(seal: SealConfiguration, nextShare: NextShare): Promise<Secret> {
  const guarded = findShamirSeal(seal);
  if (guarded === undefined)
    throw new LockstepError(
      'failed-precondition',
      'the snapshot has no key shares; the leader verifies it with its seal, so omit --verify',
    );
  const collection = new UnsealShareCollector(guarded, randomBytes);
  for (;;) {
    const outcome = collection.submit(await nextShare(collection.progress.given, guarded.threshold));
    if (outcome.kind !== 'complete') continue;
    try {
      return unwrapRootKeyWithShamirKey({ clusterId: seal.clusterId, guarded }, outcome.key);
    } finally {
      outcome.key.wipe();
    }
  }
}
