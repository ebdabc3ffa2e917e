import type { Call, Kept } from '@lockstep/contract/engine';
import type { MountId } from '@lockstep/contract/ids';

/** Per-mount cache of resources that engines reuse between calls, such as database connections and fetched keys. */
export class KeptThings {
  readonly #byMount = new Map<MountId, Map<string, Kept>>();
  readonly #onFault: (error: unknown) => void;

  constructor(onFault: (error: unknown) => void) {
    this.#onFault = onFault;
  }

  of(mount: MountId): Call['keep'] {
    return (name, make) => {
      const things = this.#byMount.get(mount) ?? new Map<string, Kept>();
      this.#byMount.set(mount, things);
      const known = things.get(name);
      // The cast is safe because a caller always uses one name for one type.
      if (known !== undefined) return known as ReturnType<typeof make>;
      const made = make();
      things.set(name, made);
      return made;
    };
  }

  /** Closes the resources of the mounts that match `isRemoved`, or of all mounts by default. */
  async close(isGone: (mount: MountId) => boolean = () => true): Promise<void> {
    const gone = [...this.#byMount.keys()].filter(isGone);
    const things = gone.flatMap((mount) => [...(this.#byMount.get(mount)?.values() ?? [])]);
    for (const mount of gone) this.#byMount.delete(mount);
    for (const thing of things) {
      try {
        await thing.close?.();
      } catch (error) {
        this.#onFault(error);
      }
    }
  }
}
