/** Distance between the times at which periodic work runs. It is the shortest interval of such work. */
const alignmentMs = 500;

/**
 * Schedules periodic work, and returns a function that cancels it. A delay of at least `alignmentMs` is rounded by up
 * to half of that, so that an idle node wakes once for all the work that is due, and its timers do not drift apart.
 */
export function setAlignedTimer(ms: number, run: () => void): () => void {
  const nowMs = performance.now();
  const alignedMs = Math.round((nowMs + ms) / alignmentMs) * alignmentMs - nowMs;
  const timer = setTimeout(run, ms < alignmentMs ? ms : Math.ceil(alignedMs));
  return () => clearTimeout(timer);
}
