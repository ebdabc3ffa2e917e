import type { Happening } from '@lockstep/contract/happening';

interface Named {
  readonly path: string;
}

/**
 * Returns an event builder for an operation on `<route>/<path>`. Clients receive the event if they may subscribe to
 * `<dataPrefix>/<path>`.
 */
export function about(
  operation: string,
  route: string,
  read: 'data' | 'metadata' = 'data',
): (fields: Named) => Happening {
  return ({ path }) => ({ type: `kv-v2/${operation}`, path: `${route}/${path}`, dataPath: `${read}/${path}` });
}

/** Returns an event builder for writes. The new version number comes from the apply result. */
export function written(operation: string): (fields: Named) => Happening {
  return (fields) => ({ ...about(operation, 'data')(fields), fromResult: { current_version: 'version' } });
}

export function versionsChanged(
  operation: 'delete' | 'undelete' | 'destroy',
): (fields: Named & { readonly versions: readonly string[] }) => Happening {
  return ({ path, versions }) => ({
    ...about(operation, operation)({ path }),
    metadata: {
      [`${operation === 'destroy' ? 'destroyed' : `${operation}d`}_versions`]: JSON.stringify(versions.map(Number)),
    },
  });
}
