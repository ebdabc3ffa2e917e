import {
  type EdgeRequest,
  type EngineEdges,
  identifyIssuerUrl,
  identifyJwk,
  publishedIssuerSigner,
} from '@lockstep/contract/engine-edges';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { oidcKeyPrefix } from './keys.ts';
import { listPublishedKeyVersions } from './oidc/signing-keys.ts';
import { listNames } from './provider/records.ts';

const tokenRequest: EdgeRequest = {
  kind: 'can-issue',
  path: 'oidc/token/+',
  action: 'obtain an identity token for',
  isRead: true,
};
const providerRequests = [true, false].map(
  (isRead): EdgeRequest => ({
    kind: 'can-issue',
    path: 'oidc/provider/+/authorize',
    action: 'obtain an ID token for',
    isRead,
  }),
);

export const edges: EngineEdges = {
  listIssuances: async (call) => {
    const signers = [identifyIssuerUrl(`${call.namespace.path}identity/oidc`)];
    for await (const key of scanKeys(call.state, oidcKeyPrefix))
      for (const { jwk } of listPublishedKeyVersions(call, [key.slice(oidcKeyPrefix.length)]))
        signers.push(identifyJwk(JSON.parse(jwk)), publishedIssuerSigner);
    // The default policy allows an authorization, which is useless without a client.
    return [
      { signers, requests: [tokenRequest, ...(listNames(call.state, 'client').length > 0 ? providerRequests : [])] },
    ];
  },
};
