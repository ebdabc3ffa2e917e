import type { CeremonyDesk } from './ask-leader.ts';
import { Ceremonies } from './ceremonies.ts';
import { KeyRotator } from './key-rotator.ts';
import { SealWatch } from './seal-watch.ts';
import type { SealContext } from './seal-context.ts';

/** Starts a node's key management: rekey and generate-root handling, automatic key rotation and seal health checks. */
export function turnKeys(
  node: SealContext,
  of: {
    readonly desk: CeremonyDesk;
    readonly opened: AsyncDisposableStack;
    readonly setTimer: (ms: number, run: () => void) => () => void;
  },
): void {
  of.desk.open(new Ceremonies({ ...node, nowMs: () => performance.now() }));
  const rotator = new KeyRotator(node, of.setTimer);
  of.opened.defer(() => rotator.close());
  const watch = new SealWatch(node, of.setTimer);
  of.opened.defer(() => watch.close());
}
