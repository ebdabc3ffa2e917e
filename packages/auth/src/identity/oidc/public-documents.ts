import type { Reply } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { PublishedKeyVersion } from './signing-keys.ts';

/**
 * How long clients may cache the JWKS. Caching is safe because each signing key is published well before its first use.
 */
const jwksCacheSeconds = 30;

/** Builds a plain JSON reply without Vault's response envelope. */
export function buildRawJsonReply(body: JsonObject, headers: { readonly [name: string]: string } = {}): Reply {
  return {
    raw: { contentType: 'application/json', body: Buffer.from(JSON.stringify(body)) },
    http: { status: 200, headers },
  };
}

/** Builds the reply for a discovery document or a JWKS, which clients may cache. */
export function buildPublicDocumentReply(body: JsonObject): Reply {
  return buildRawJsonReply(body, { 'cache-control': `max-age=${jwksCacheSeconds}` });
}

export function buildJwksReply(versions: readonly PublishedKeyVersion[]): Reply {
  const keys = versions.map(({ id, jwk, algorithm }) => ({
    use: 'sig',
    kid: id,
    alg: algorithm,
    ...(JSON.parse(jwk) as JsonObject),
  }));
  return buildPublicDocumentReply({ keys });
}
