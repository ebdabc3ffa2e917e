import {
  declareTrustSettings,
  type EngineEdges,
  identifyFederation,
  identifyTrustedKey,
} from '@lockstep/contract/engine-edges';
import { spiffeScheme } from '@lockstep/spiffe/spiffe-id';
import { findBundle, findConfig } from './config.ts';
import { spiffeRoles } from './roles.ts';
import { normalizePattern } from './workload-patterns.ts';

export const edges: EngineEdges = {
  trustSettings: declareTrustSettings(),
  findTrust: async (call) => {
    const config = findConfig(call.state);
    const bundle = config && (await findBundle(call, config));
    const signers = [
      ...(config?.mount ? [identifyFederation(call, config.mount, config.trustDomain)] : []),
      ...(bundle?.roots ?? []).map(({ certificate }) => Buffer.from(certificate.subjectKeyId).toString('hex')),
      ...(bundle?.roots ?? []).flatMap(({ key }) => identifyTrustedKey(key)),
      // Without an audience, the mount accepts no JWT-SVID.
      ...(config?.audiences.length ? (bundle?.jwtKeys ?? []) : []).flatMap(({ key }) => identifyTrustedKey(key)),
    ];
    const toId = (pattern: string): string => `${spiffeScheme}${config?.trustDomain}/${normalizePattern(pattern)}`;
    return (role) => ({
      signers,
      hasStaticKeys: !config?.mount,
      hasCa: (bundle?.roots.length ?? 0) > 0,
      spiffeIds: spiffeRoles.find(call.state, role)?.workloadIdPatterns.map(toId) ?? [],
    });
  },
};
