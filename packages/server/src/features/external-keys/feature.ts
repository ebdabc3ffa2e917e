import { ExternalSigner } from './external-signer.ts';
import type { Feature } from '../feature.ts';
import { createExternalKeyRoutes } from './routes.ts';

export const externalKeysFeature: Feature<{ readonly signer: ExternalSigner }> = {
  records: [{ mount: 'system', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  create: (node) => ({ signer: new ExternalSigner(node.runtime, node) }),
  routes: (node) => [
    { mount: 'system', engine: createExternalKeyRoutes(node.runtime, node.signer, node), isNamespaced: true },
  ],
};
