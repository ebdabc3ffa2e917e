import type { EngineEvent } from '@lockstep/contract/engine-event';

interface PathFields {
  readonly path: string;
}

/**
 * Returns a function that builds the event for an operation on a secret. To receive the event, a client needs
 * permission to subscribe to `<dataPrefix>/<path>`.
 */
export function createSecretEventBuilder(
  operation: string,
  route: string,
  dataPrefix: 'data' | 'metadata' = 'data',
): (fields: PathFields) => EngineEvent {
  return ({ path }) => ({ type: `kv-v2/${operation}`, path: `${route}/${path}`, dataPath: `${dataPrefix}/${path}` });
}

/**
 * Returns a function that builds the event for a secret write. The new version number is filled in once the write is
 * applied.
 */
export function createWriteEventBuilder(operation: string): (fields: PathFields) => EngineEvent {
  return (fields) => ({
    ...createSecretEventBuilder(operation, 'data')(fields),
    fromResult: { current_version: 'version' },
  });
}

export function createVersionChangeEventBuilder(
  operation: 'delete' | 'undelete' | 'destroy',
): (fields: PathFields & { readonly versions: readonly string[] }) => EngineEvent {
  return ({ path, versions }) => ({
    ...createSecretEventBuilder(operation, operation)({ path }),
    metadata: {
      [`${operation === 'destroy' ? 'destroyed' : `${operation}d`}_versions`]: JSON.stringify(versions.map(Number)),
    },
  });
}
