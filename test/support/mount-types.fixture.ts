import type { EngineClass } from '@lockstep/contract/engine';
import * as engines from '@lockstep/server/engines';
import type { TestNode } from './cluster/test-node.ts';

/**
 * Returns the `type` that mounts each registered engine of a class, so that tests cover new engines without a change.
 */
export function listMountTypes(engineClass: EngineClass): readonly string[] {
  return Object.values(engines)
    .filter((engine) => engine.class === engineClass)
    .map(({ kind }) => (kind === 'kv' ? 'kv-v2' : kind))
    .toSorted();
}

/** Mounts every registered engine at the name of its type, and KV version 2 at `secret`. */
export async function mountEveryEngine(node: TestNode): Promise<void> {
  const mounts = [
    ...listMountTypes('secret').map((type) => ({ type, path: `sys/mounts/${type === 'kv-v2' ? 'secret' : type}` })),
    ...listMountTypes('auth').map((type) => ({ type, path: `sys/auth/${type}` })),
  ];
  for (const { type, path } of mounts) {
    const { status, text } = await node.call('POST', path, { body: { type } });
    if (status !== 204) throw new Error(`cannot enable ${path}: ${text}`);
  }
}
