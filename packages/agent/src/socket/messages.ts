// The methods of the SPIFFE Workload API (workload.proto) and of Envoy's secret discovery service, version 3.
// Fields that the agent does not use are omitted.
import { bytes, embed, message, repeatedEmbed, repeatedText, text } from '@lockstep/contract/wire';
import { defineMethod } from '../grpc-methods.ts';

export const workloadApiPrefix = '/SpiffeWorkloadAPI/';
const empty = message({});
/** An entry of a map from a trust domain's SPIFFE ID to its bundle. */
const bundleEntry = message({ key: text(1), value: bytes(2) });
const x509Svid = message({ spiffeId: text(1), chain: bytes(2), key: bytes(3), bundle: bytes(4) });

export const workloadApi = {
  fetchX509Svid: defineMethod(
    `${workloadApiPrefix}FetchX509SVID`,
    empty,
    message({ svids: repeatedEmbed(1, x509Svid), federatedBundles: repeatedEmbed(3, bundleEntry) }),
    'responses',
  ),
  fetchX509Bundles: defineMethod(
    `${workloadApiPrefix}FetchX509Bundles`,
    empty,
    message({ bundles: repeatedEmbed(2, bundleEntry) }),
    'responses',
  ),
  fetchJwtSvid: defineMethod(
    `${workloadApiPrefix}FetchJWTSVID`,
    message({ audience: repeatedText(1), spiffeId: text(2) }),
    message({ svids: repeatedEmbed(1, message({ spiffeId: text(1), token: text(2) })) }),
  ),
  fetchJwtBundles: defineMethod(
    `${workloadApiPrefix}FetchJWTBundles`,
    empty,
    message({ bundles: repeatedEmbed(1, bundleEntry) }),
    'responses',
  ),
  validateJwtSvid: defineMethod(
    `${workloadApiPrefix}ValidateJWTSVID`,
    message({ audience: text(1), token: text(2) }),
    // `claims` is an encoded google.protobuf.Struct.
    message({ spiffeId: text(1), claims: bytes(2) }),
  ),
};

const any = message({ typeUrl: text(1), value: bytes(2) });
const dataSource = message({ inlineBytes: bytes(2) });

export const streamSecrets = defineMethod(
  '/envoy.service.secret.v3.SecretDiscoveryService/StreamSecrets',
  message({ resourceNames: repeatedText(3), responseNonce: text(5) }),
  message({ version: text(1), resources: repeatedEmbed(2, any), typeUrl: text(4), nonce: text(5) }),
  'both',
);

/** envoy.extensions.transport_sockets.tls.v3.Secret */
export const envoySecret = message({
  name: text(1),
  certificate: embed(2, message({ chain: embed(1, dataSource), key: embed(2, dataSource) })),
  validation: embed(
    4,
    message({
      trustedCa: embed(1, dataSource),
      validator: embed(12, message({ name: text(1), config: embed(2, any) })),
    }),
  ),
});

/** envoy.extensions.transport_sockets.tls.v3.SPIFFECertValidatorConfig */
export const spiffeValidatorConfig = message({
  trustDomains: repeatedEmbed(1, message({ name: text(1), bundle: embed(2, dataSource) })),
});
