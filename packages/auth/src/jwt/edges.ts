import {
  declareAliasSetting,
  declareTrustSettings,
  type EngineEdges,
  identifyIssuerUrl,
  identifyTrustedKey,
  publishedIssuerSigner,
} from '@lockstep/contract/engine-edges';
import { parsePemKeys } from '../signed-token/verify-signature.ts';
import { findConfig } from './config.ts';
import { jwtRoles } from './write-role.ts';

export const edges: EngineEdges = {
  trustSettings: declareTrustSettings(),
  listAliasRequests: () => [declareAliasSetting('role/+', 'user_claim', 'user_claim_json_pointer', 'groups_claim')],
  metadataSettings: [declareAliasSetting('role/+', 'claim_mappings')],
  findTrust: async (call) => {
    const {
      discoveryUrl = '',
      jwksUrl = '',
      jwksPairs = [],
      publicKeys = [],
      boundIssuer = '',
    } = findConfig(call) ?? {};
    const urls = [discoveryUrl, jwksUrl, ...jwksPairs.map(({ url }) => url)].filter((url) => url !== '');
    const isRemote = urls.some((url) => !/\/v1\/.*\b(?:identity\/oidc|trust_bundle)\b/.test(url));
    const signers = [
      ...urls.map(identifyIssuerUrl),
      ...(isRemote && discoveryUrl === ''
        ? [boundIssuer === '' ? publishedIssuerSigner : identifyIssuerUrl(boundIssuer)]
        : []),
      ...parsePemKeys('jwt_validation_pubkeys', publicKeys).flatMap(({ key }) => identifyTrustedKey(key)),
    ];
    return (role) => ({
      signers,
      hasStaticKeys: publicKeys.length > 0,
      // An OIDC role obtains its JWT from the provider, so a client cannot sign it.
      hasRemoteKeys: isRemote && jwtRoles.find(call.state, role)?.kind === 'jwt',
    });
  },
};
