import { randomBytes } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { AutoSeal } from '@lockstep/contract/seal';
import { patientSeal, type SealCall } from '@lockstep/seal/patient-seal';
import type { ConfiguredSeal } from '@lockstep/seal/seal-kind';

/** Creates this node's configured seals without contacting them. A cloud SDK is loaded only if a seal needs it. */
export async function openSeals(
  seals: readonly ConfiguredSeal[],
  of: { readonly wallMs: () => number; readonly onCall: (call: SealCall) => void },
): Promise<readonly AutoSeal[]> {
  return await Promise.all(
    seals.map(async (seal) =>
      patientSeal(await seal.open({ random: randomBytes, wallMs: of.wallMs }), {
        nowMs: () => performance.now(),
        pause: async (ms, signal) => await setTimeout(ms, undefined, { signal }),
        chance: () => randomBytes(1).readUInt8() / 256,
        onCall: of.onCall,
      }),
    ),
  );
}
