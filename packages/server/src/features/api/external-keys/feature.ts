import { type ExternalSignerOptions, ExternalSigner } from './external-signer.ts';
import type { Feature } from '../../feature.ts';
import { createExternalKeyRoutes } from './routes.ts';

type Dependencies = Pick<ExternalSignerOptions, 'config' | 'pkcs11'>;

export const externalKeysFeature: Feature<{ readonly signer: ExternalSigner }, Dependencies> = {
  records: [{ mount: 'system', afterRestore: 'reverted', afterPromotion: 'lost', afterNamespaceDeletion: 'deleted' }],
  create: (node) => ({ signer: new ExternalSigner(node.runtime, node) }),
  routes: (node) => [
    { mount: 'system', engine: createExternalKeyRoutes(node.runtime, node.signer, node), isNamespaced: true },
  ],
};
