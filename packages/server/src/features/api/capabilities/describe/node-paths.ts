import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { MountRouter } from '../../../../request/runtime-interfaces.ts';
import { needsSudo } from '../../../../request/node-route.ts';
import type { DocumentedMount } from './openapi.ts';

/** Describes the node-local routes that are available in a namespace. */
export function describeNodeLocalRoutes(runtime: MountRouter, namespace: NamespaceId): DocumentedMount {
  const routes = runtime.features.nodeRoutes.routes
    .filter(({ namespaces }) => namespace === rootNamespace || namespaces !== undefined)
    .map((route) => ({
      ...route,
      isPublic: ['public', 'break-glass', 'data-directory'].includes(route.access),
      needsSudo: needsSudo(route),
      isPathHint: false,
      exists: undefined,
    }));
  return { path: 'sys/', engine: { class: 'secret', kind: 'node', description: 'node-local endpoints', routes } };
}
