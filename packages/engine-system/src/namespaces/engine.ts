import { type Engine, defineEngine } from '@lockstep/contract/engine';
import { applyNamespaceFact } from './apply.ts';
import { type NamespaceFact, namespaceFacts } from './facts.generated.ts';

/** The engine that stores the tree of namespaces. The server implements its routes, because they read other mounts. */
export const namespaceEngine: Engine = defineEngine<NamespaceFact>({
  kind: 'namespace',
  description: 'namespaces',
  facts: namespaceFacts,
  routes: [],
  apply: applyNamespaceFact,
});
