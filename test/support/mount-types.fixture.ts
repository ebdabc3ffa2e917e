import type { EngineClass } from '@lockstep/contract/engine';
import * as engines from '@lockstep/server/engines';

/** Returns the `type` that mounts each registered engine of a class, so that tests cover new engines without a change. */
export function listMountTypes(engineClass: EngineClass): readonly string[] {
  return Object.values(engines)
    .filter((engine) => engine.class === engineClass)
    .map(({ kind }) => (kind === 'kv' ? 'kv-v2' : kind))
    .toSorted();
}
