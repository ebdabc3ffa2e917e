import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import type { SavedSnapshot } from '@lockstep/contract/log.generated';
import type { Secret } from '@lockstep/contract/secret';
import { unwrapRootKeyWithAutoSeals } from '@lockstep/seal/open-root-key';
import { decodeSealConfiguration } from '@lockstep/seal/seal-configuration';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';
import { createStaticSeal } from '@lockstep/seal/static/static-seal';
import { requestDeadlineMs } from '../../../limits.ts';

/**
 * Checks offline that a node with the given seals could open a snapshot, if `keyFile` held `key`. The check passes if
 * the snapshot has another of these seals, because that seal may open it without the key.
 *
 * @throws {LockstepError} `failed-precondition` if the node could not open the snapshot.
 */
export async function checkSealKey(
  snapshot: SavedSnapshot,
  seals: readonly ConfiguredSeal[],
  { keyFile, key }: { readonly keyFile: string; readonly key: Secret },
): Promise<void> {
  const configuration = decodeSealConfiguration(snapshot.seal);
  const common = seals.filter(({ name }) => configuration.seals.some((seal) => seal.name === name));
  if (!common.every(({ settings }) => 'keyFile' in settings && settings.keyFile === keyFile)) return;
  const staticSeals = common.map(({ name }) => createStaticSeal({ name, key, random: randomBytes }));
  try {
    const signal = AbortSignal.timeout(requestDeadlineMs);
    const rootKey = await unwrapRootKeyWithAutoSeals(configuration, staticSeals, signal);
    rootKey.wipe();
  } catch (cause) {
    const names = configuration.seals.map(({ name }) => name).join(', ');
    throw new LockstepError('failed-precondition', `the key opens none of the snapshot's seals (${names})`, { cause });
  }
}
