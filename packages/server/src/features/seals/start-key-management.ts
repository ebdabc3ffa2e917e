import type { CeremonyRequestHandler } from './ceremony-rpc.ts';
import { KeyCeremonies } from './ceremonies.ts';
import { KeyRotator } from './key-rotator.ts';
import { SealHealthMonitor } from './seal-health-monitor.ts';
import type { SealManagementDependencies } from './seal-context.ts';

/** Starts a node's key management: rekey and generate-root handling, automatic key rotation and seal health checks. */
export function startKeyManagement(
  node: SealManagementDependencies,
  options: {
    readonly ceremonyHandler: CeremonyRequestHandler;
    readonly opened: AsyncDisposableStack;
    readonly setTimer: (ms: number, run: () => void) => () => void;
  },
): void {
  options.ceremonyHandler.open(new KeyCeremonies({ ...node, nowMs: () => performance.now() }));
  const rotator = new KeyRotator(node, options.setTimer);
  options.opened.defer(() => rotator.close());
  const monitor = new SealHealthMonitor(node, options.setTimer);
  options.opened.defer(() => monitor.close());
}
