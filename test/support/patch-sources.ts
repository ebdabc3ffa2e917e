import { registerHooks } from 'node:module';

/** One change to a module's source, made as the module is loaded. */
export interface SourcePatch {
  /** Suffix of the module's URL. */
  readonly module: string;
  /** Text to replace. Loading fails if it is missing, so that an outdated patch cannot go unnoticed. */
  readonly from: string;
  readonly to: string;
}

/** The patches of this process. `npm test` compares them with the source, without loading it. */
export const registeredPatches: SourcePatch[] = [];

/**
 * Patches modules as they load. Harnesses use this to verify that they detect deliberate bugs.
 *
 * @param rewrite - Returns the new source of a module, given the patches for it.
 */
export function patchSources<Patch extends SourcePatch>(
  patches: readonly Patch[],
  rewrite: (source: string, matching: readonly Patch[]) => string = applyPatches,
): void {
  registeredPatches.push(...patches);
  const pending = new Set(patches);
  process.once('exit', () => {
    if (pending.size === 0) return;
    process.stderr.write(
      `sabotage: not loaded, so not changed: ${[...pending].map(({ module }) => module).join(', ')}\n`,
    );
    process.exitCode = 1;
  });
  registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      const matching = patches.filter(({ module }) => url.endsWith(module));
      if (matching.length === 0) return loaded;
      const source = rewrite(decodeSource(loaded.source), matching);
      for (const patch of matching) pending.delete(patch);
      return { ...loaded, source };
    },
  });
}

/** Replaces the first occurrence of each patch's text. Throws if there is none. */
export function applyPatches(original: string, patches: readonly SourcePatch[]): string {
  return patches.reduce((source, { module, from, to }) => {
    if (!source.includes(from)) throw new Error(`sabotage: ${module} no longer holds the line to change`);
    return source.replace(from, to);
  }, original);
}

function decodeSource(source: string | ArrayBuffer | NodeJS.TypedArray | undefined): string {
  return source === undefined || typeof source === 'string' ? (source ?? '') : new TextDecoder().decode(source);
}
