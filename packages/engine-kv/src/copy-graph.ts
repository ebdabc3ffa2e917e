import type { SecretCopies, ValueHolder } from '@lockstep/contract/inventory';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { ReadableState } from '@lockstep/contract/state';
import { isRollbackVersion } from './author.ts';
import { copySourcesPrefix, findUntracedMs, lineagePrefix, parseCopySourcesKey, readCopySources } from './lineage.ts';
import { readMetadata } from './records.ts';

/** Reads the record of a mount's moves and copies. It yields to the event loop. */
export async function readCopyGraph(state: ReadableState): Promise<SecretCopies> {
  const graph = new CopyGraph(state);
  for await (const key of scanKeys(state, copySourcesPrefix)) graph.addSources(key);
  for await (const key of scanKeys(state, lineagePrefix)) graph.addIfUntraced(key.slice(lineagePrefix.length));
  return graph;
}

/**
 * A secret at one path, which it may have left since. A move or copy keeps `createdMs`, so that time distinguishes the
 * secrets that have had the same path.
 */
interface Placement {
  readonly name: string;
  readonly createdMs: number;
  readonly links: Link[];
}

/** One direction of a move or copy. Both ends have had the versions that were written up to `writtenMs`. */
interface Link {
  readonly to: Placement;
  readonly writtenMs: number;
  /** True if the secret was moved in this direction. */
  readonly isMove: boolean;
}

class CopyGraph implements SecretCopies {
  readonly #state: ReadableState;
  readonly #byName = new Map<string, Map<number, Placement>>();
  /** The time of the latest move or copy from an unknown source, by the secret's `createdMs`. */
  readonly #untracedMs = new Map<number, number>();

  constructor(state: ReadableState) {
    this.#state = state;
  }

  addSources(key: string): void {
    const { path, createdMs } = parseCopySourcesKey(key);
    const target = this.#place(path, createdMs);
    for (const { path: name, writtenMs, isMove } of readCopySources(this.#state, key)) {
      if (name === '') {
        this.#markUntraced(createdMs, writtenMs);
        continue;
      }
      const source = this.#place(name, createdMs);
      source.links.push({ to: target, writtenMs, isMove });
      target.links.push({ to: source, writtenMs, isMove: false });
    }
  }

  addIfUntraced(name: string): void {
    const createdMs = readMetadata(this.#state, name)?.createdMs ?? 0;
    const untracedMs = findUntracedMs(this.#state, name, createdMs);
    if (untracedMs === 0) return;
    this.#place(name, createdMs);
    this.#markUntraced(createdMs, untracedMs);
  }

  listNames(): Iterable<string> {
    return this.#byName.keys();
  }

  listRelatedNames(names: readonly string[]): ReadonlySet<string> {
    const starts = names.flatMap((name) => [...(this.#byName.get(name)?.values() ?? [])]);
    return new Set([...walk(starts, () => true)].map(({ name }) => name));
  }

  listHolders(name: string, oldestWrittenMs: number): readonly ValueHolder[] {
    return [...(this.#byName.get(name)?.values() ?? [])].flatMap((start) => {
      const moved = walk([start], ({ isMove }) => isMove);
      const writtenMs = this.#findValuesWrittenMs(start, moved, oldestWrittenMs);
      return [...walk([start], (link) => link.writtenMs >= writtenMs)]
        .filter((one) => one.name !== name && this.#exists(one))
        .map((one) => ({ name: one.name, isMoved: moved.has(one) }));
    });
  }

  findUntracedMs(name: string): number {
    return this.#untracedMs.get(readMetadata(this.#state, name)?.createdMs ?? 0) ?? 0;
  }

  /**
   * Returns when the oldest values in a version were written, or 0 if that is unknown. A patch keeps the other fields
   * of the previous version, and a rollback has those of any earlier one.
   *
   * @param moved - `start`, and the paths to which its secret was moved.
   */
  #findValuesWrittenMs(start: Placement, moved: ReadonlySet<Placement>, writtenMs: number): number {
    const current = [...moved].find((one) => this.#exists(one));
    const metadata = readMetadata(this.#state, (current ?? start).name);
    // The secret is deleted, so only a version of its successor at the path is known not to be one of its own.
    if (current === undefined) return writtenMs >= (metadata?.createdMs ?? Infinity) ? writtenMs : 0;
    const earlier = metadata?.versions.filter(({ createdMs }) => createdMs <= writtenMs) ?? [];
    if (earlier.length > 0 && earlier.at(-1)?.createdMs !== writtenMs) return writtenMs;
    const base = earlier.findLast(({ author }) => author?.operation !== 'patch');
    return base === undefined || isRollbackVersion(base) ? 0 : base.createdMs;
  }

  #exists({ name, createdMs }: Placement): boolean {
    return readMetadata(this.#state, name)?.createdMs === createdMs;
  }

  #place(name: string, createdMs: number): Placement {
    const placements = this.#byName.get(name) ?? new Map<number, Placement>();
    const placement = placements.get(createdMs) ?? { name, createdMs, links: [] };
    this.#byName.set(name, placements.set(createdMs, placement));
    return placement;
  }

  #markUntraced(createdMs: number, copiedMs: number): void {
    this.#untracedMs.set(createdMs, Math.max(copiedMs, this.#untracedMs.get(createdMs) ?? 0));
  }
}

/** Returns `starts`, and all that the accepted links lead to. */
function walk(starts: readonly Placement[], accepts: (link: Link) => boolean): ReadonlySet<Placement> {
  const reached = new Set(starts);
  for (const { links } of reached) for (const link of links) if (accepts(link)) reached.add(link.to);
  return reached;
}
