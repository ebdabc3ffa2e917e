import type { Call, CachedMountResource } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';
import { findMountById } from '@lockstep/engine-system/mount-table';
import { getSiblingMounts } from '@lockstep/storage/mounts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getRoutingState } from '../scope.ts';

/** Per-mount cache of resources that engines reuse between calls, such as database connections and fetched keys. */
export class MountResourceCache {
  readonly #byMount = new Map<MountId, Map<string, CachedMountResource>>();
  readonly #onFault: (error: unknown) => void;

  constructor(onFault: (error: unknown) => void) {
    this.#onFault = onFault;
  }

  forMount(mount: MountId): Call['keep'] {
    return (name, create) => {
      const resources = this.#byMount.get(mount) ?? new Map<string, CachedMountResource>();
      this.#byMount.set(mount, resources);
      const cached = resources.get(name);
      // The cast is safe because each resource name is always used with the same type.
      if (cached !== undefined) return cached as ReturnType<typeof create>;
      const created = create();
      resources.set(name, created);
      return created;
    };
  }

  countOpenCircuitBreakers(): number {
    let count = 0;
    for (const resources of this.#byMount.values())
      for (const resource of resources.values()) count += resource.countOpenCircuitBreakers?.() ?? 0;
    return count;
  }

  /** Closes the resources of the mounts that match `isRemoved`, or of all mounts by default. */
  async close(isRemoved: (mount: MountId) => boolean = () => true): Promise<void> {
    const removed = [...this.#byMount.keys()].filter(isRemoved);
    const resources = removed.flatMap((mount) => [...(this.#byMount.get(mount)?.values() ?? [])]);
    for (const mount of removed) this.#byMount.delete(mount);
    for (const resource of resources) {
      try {
        await resource.close?.();
      } catch (error) {
        this.#onFault(error);
      }
    }
  }
}

export function isMountRemoved(runtime: Pick<StateReader, 'state'>, mount: MountId): boolean {
  const builtIn = getSiblingMounts(mount);
  return (
    !Object.values(builtIn).includes(mount) && findMountById(getRoutingState(runtime, builtIn), mount) === undefined
  );
}
