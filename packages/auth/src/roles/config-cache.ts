import type { Call } from '@lockstep/contract/engine';

/**
 * Returns this node's cache `name` for the current version of the state at `configKey`. Every write to that key starts a new cache on every
 * node, even if it stores the same value. Use this instead of `call.keep` for data that is trusted because of a configuration.
 */
export function getConfigScopedCache<T>(
  call: Pick<Call, 'keep' | 'state'>,
  { name, configKey }: { readonly name: string; readonly configKey: string },
  create: () => T,
): T {
  const version = call.state.version(configKey);
  const slot = call.keep(name, () => ({ version, cache: create() }));
  // Replaced, not cleared: a request in flight may still add to the previous cache.
  if (slot.version !== version) Object.assign(slot, { version, cache: create() });
  return slot.cache;
}
