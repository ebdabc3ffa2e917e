import type { EngineEvent } from '@lockstep/contract/engine-event';

interface PathFields {
  readonly path: string;
}

/**
 * Returns an event builder for an operation on `<route>/<path>`. Clients receive the event if they may subscribe to
 * `<dataPrefix>/<path>`.
 */
export function createSecretEventBuilder(
  operation: string,
  route: string,
  dataPrefix: 'data' | 'metadata' = 'data',
): (fields: PathFields) => EngineEvent {
  return ({ path }) => ({ type: `kv-v2/${operation}`, path: `${route}/${path}`, dataPath: `${dataPrefix}/${path}` });
}

/** Returns an event builder for writes. The new version number comes from the apply result. */
export function createWriteEventBuilder(operation: string): (fields: PathFields) => EngineEvent {
  return (fields) => ({
    ...createSecretEventBuilder(operation, 'data')(fields),
    fromResult: { current_version: 'version' },
  });
}

export function createVersionsEventBuilder(
  operation: 'delete' | 'undelete' | 'destroy',
): (fields: PathFields & { readonly versions: readonly string[] }) => EngineEvent {
  return ({ path, versions }) => ({
    ...createSecretEventBuilder(operation, operation)({ path }),
    metadata: {
      [`${operation === 'destroy' ? 'destroyed' : `${operation}d`}_versions`]: JSON.stringify(versions.map(Number)),
    },
  });
}
