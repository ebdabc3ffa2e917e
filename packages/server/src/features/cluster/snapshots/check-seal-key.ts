import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import { SealError } from '@lockstep/contract/seal';
import type { Secret } from '@lockstep/contract/secret';
import { unwrapRootKeyWithAutoSeal } from '@lockstep/seal/root-key';
import { decodeSealConfiguration } from '@lockstep/seal/seal-configuration';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import { createStaticSeal, staticSealType } from '@lockstep/seal/static/static-seal';
import { requestDeadlineMs } from '../../../limits.ts';

/**
 * Checks offline that a key opens one of a snapshot's static seals.
 *
 * @param nodeSeals - The seals of the node that is to restore the snapshot.
 * @returns The name of the seal that the key opens. Undefined if no key is needed, because the snapshot has no static
 *   seal, and the node has one of its others.
 * @throws {LockstepError} `failed-precondition` in every other case.
 */
export async function checkSealKey(
  snapshot: SavedSnapshot,
  nodeSeals: readonly ConfiguredSeal[],
  key: Secret,
): Promise<string | undefined> {
  const { clusterId, seals } = decodeSealConfiguration(snapshot.seal);
  const staticSeals = seals.filter(({ kind }) => kind === staticSealType);
  const signal = AbortSignal.timeout(requestDeadlineMs);
  for (const guarded of staticSeals) {
    const seal = createStaticSeal({ name: guarded.name, key, random: randomBytes });
    try {
      const rootKey = await unwrapRootKeyWithAutoSeal({ clusterId, guarded }, seal, signal);
      rootKey.wipe();
      return guarded.name;
    } catch (error) {
      if (!(error instanceof SealError)) throw error;
    }
  }
  const hasCommonSeal = seals.some(({ name, kind }) =>
    nodeSeals.some((seal) => seal.name === name && seal.type === kind),
  );
  if (staticSeals.length === 0 && hasCommonSeal) return undefined;
  const names = seals.map(({ name }) => name).join(', ');
  throw new LockstepError('failed-precondition', `the key opens none of the snapshot's seals (${names})`);
}
