import { declareTrustSettings, type EngineEdges, identifyJwk } from '@lockstep/contract/engine-edges';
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
      ...(bundle?.roots ?? []).map(({ certificate }) => Buffer.from(certificate.subjectKeyId).toString('hex')),
      // Without an audience, the mount accepts no JWT-SVID.
      ...(config?.audiences.length ? (bundle?.jwtKeys ?? []) : []).map(({ key }) =>
        identifyJwk(key.export({ format: 'jwk' })),
      ),
    ];
    const toId = (pattern: string): string => `${spiffeScheme}${config?.trustDomain}/${normalizePattern(pattern)}`;
    return (role) => ({ signers, spiffeIds: spiffeRoles.find(call.state, role)?.workloadIdPatterns.map(toId) ?? [] });
  },
};
