import type { ConsensusNode } from '@lockstep/core/node-options';

/** Maximum proposals before yielding to the event loop. */
const perTurn = 256;
/** Maximum entries appended but not yet applied. The limit keeps queueing delays out of the measurement. */
const inFlightMax = 4_096;

/**
 * Fills the Raft log with up to `count` entries of type `control`, which are not batched. Stops early if one is
 * rejected or leadership is lost. Returns the number appended.
 */
export async function appendControlEntries(
  node: ConsensusNode,
  options: { readonly count: number; readonly bytes: number },
): Promise<number> {
  const payload = new Uint8Array(options.bytes).fill(7);
  let taken = 0;
  let isRefused = false;
  while (taken < options.count && !isRefused) {
    const { raft, appliedIndex } = node.status();
    // Stop if leadership is lost. The loop below needs synchronous proposal results, which only the leader provides.
    if (raft.role !== 'leader') break;
    const room = Math.min(options.count - taken, perTurn, inFlightMax - (raft.lastIndex - appliedIndex));
    for (let slot = 0; slot < room && !isRefused; slot++)
      node.proposeControl(payload, ({ kind }) => {
        if (kind === 'appended') taken++;
        else isRefused = true;
      });
    await new Promise<void>((resolve) => setImmediate(resolve));
  }
  return taken;
}
