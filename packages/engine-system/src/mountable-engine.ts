import type { Engine } from '@lockstep/contract/engine';
import type { MountRecord } from './facts.generated.ts';
import { getMountClass } from './mount-table.ts';

/** An engine that this build can mount. */
export type MountableEngine = Pick<Engine, 'class' | 'kind' | 'since' | 'routes' | 'buildUnlockFact'>;

/** Returns the engine of a mount, or undefined for a built-in mount. */
export function findMountableEngine(
  available: readonly MountableEngine[],
  mount: Pick<MountRecord, 'kind' | 'path'>,
): MountableEngine | undefined {
  return available.find((engine) => engine.class === getMountClass(mount) && engine.kind === mount.kind);
}
