import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { AutoSeal } from '@lockstep/contract/seal';
import { createRetryingSeal, type AutoSealAttemptResult } from '@lockstep/seal/retrying-seal';
import type { ConfiguredSeal, SealDependencies } from '@lockstep/seal/seal-kind';

/** Creates this node's configured seals without contacting them. A cloud SDK is loaded only if a seal needs it. */
export async function createAutoSeals(
  seals: readonly ConfiguredSeal[],
  {
    onCall,
    ...dependencies
  }: Omit<SealDependencies, 'random'> & { readonly onCall: (call: AutoSealAttemptResult) => void },
): Promise<readonly AutoSeal[]> {
  return await Promise.all(
    seals.map(async (seal) =>
      createRetryingSeal(await seal.open({ ...dependencies, random: randomBytes }), {
        nowMs: () => performance.now(),
        pause: async (ms, signal) => await setTimeout(ms, undefined, { signal }),
        jitter: () => randomBytes(1).readUInt8() / 256,
        onCall,
      }),
    ),
  );
}
