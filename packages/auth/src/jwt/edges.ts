import {
  declareAliasSetting,
  declareTrustSettings,
  type EngineEdges,
  identifyIssuerUrl,
  identifyTrustedKey,
} from '@lockstep/contract/engine-edges';
import { parsePemKeys } from '../signed-token/verify-signature.ts';
import { findConfig } from './config.ts';

export const edges: EngineEdges = {
  trustSettings: declareTrustSettings(),
  listAliasRequests: () => [declareAliasSetting('role/+', 'user_claim', 'user_claim_json_pointer', 'groups_claim')],
  metadataSettings: [declareAliasSetting('role/+', 'claim_mappings')],
  findTrust: async (call) => {
    const { discoveryUrl = '', jwksUrl = '', jwksPairs = [], publicKeys = [] } = findConfig(call) ?? {};
    const signers = [
      ...[discoveryUrl, jwksUrl, ...jwksPairs.map(({ url }) => url)].filter((url) => url !== '').map(identifyIssuerUrl),
      ...parsePemKeys('jwt_validation_pubkeys', publicKeys).flatMap(({ key }) => identifyTrustedKey(key)),
    ];
    return () => ({ signers, hasStaticKeys: publicKeys.length > 0 });
  },
};
