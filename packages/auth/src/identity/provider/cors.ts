// Lets single-page applications read the provider's responses (Fetch Standard, section 3.3).
// No response allows credentials, so a browser shows none that it requested with a cookie.
import type { Call, Reply } from '@lockstep/contract/engine';
import type { OidcClient } from '../facts.generated.ts';
import { matchesRedirectOrigin } from './redirect-uri.ts';

/** Shows a reply to the pages that have the origin of one of the client's redirect URIs. */
export function allowClientOrigin({ from }: Pick<Call, 'from'>, client: OidcClient | undefined, reply: Reply): Reply {
  const origin = from?.webOrigin;
  if (origin === undefined || !matchesRedirectOrigin(client?.redirectUris ?? [], origin)) return reply;
  return allowOrigin(reply, { 'access-control-allow-origin': origin, vary: 'Origin' });
}

/**
 * Shows a public reply to every page. The discovery document is also the response to each endpoint's preflight request.
 */
export function allowAnyOrigin(reply: Reply): Reply {
  return allowOrigin(reply, {
    'access-control-allow-origin': '*',
    // With `X-Lockstep-Console` or `X-Vault-Namespace`, a request could use the console's cookie or reach another
    // mount.
    'access-control-allow-headers': 'Authorization, Content-Type, X-Requested-With',
  });
}

function allowOrigin(reply: Reply, added: { readonly [name: string]: string }): Reply {
  const headers = { ...reply.http?.headers, ...added, 'access-control-expose-headers': 'WWW-Authenticate' };
  return { ...reply, http: { status: reply.http?.status ?? 200, headers } };
}
