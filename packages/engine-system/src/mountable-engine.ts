import type { Engine } from '@lockstep/contract/engine';
import type { MountRecord } from './facts.generated.ts';
import { getMountClass } from './mount-table.ts';

/** An engine that this build can mount, or the token engine, whose built-in mount can only be tuned. */
export type MountableEngine = Pick<Engine, 'class' | 'kind' | 'since' | 'routes' | 'buildUnlockFact' | 'secretFields'>;

/** Returns the engine of a mount, or undefined for a built-in mount that cannot be tuned. */
export function findMountableEngine(
  available: readonly MountableEngine[],
  mount: Pick<MountRecord, 'kind' | 'path'>,
): MountableEngine | undefined {
  return available.find((engine) => engine.class === getMountClass(mount) && engine.kind === mount.kind);
}
