import { parseAddress } from '@lockstep/client/addresses';
import { openHttpNodeConnectionPool, sendHttpRequest } from '@lockstep/client/http-exchange';
import type { SelectProxy } from '@lockstep/client/proxy-tunnel';
import type { Secret } from '@lockstep/contract/secret';
import { identityTokenTimeoutMs } from './limits.ts';

/** `url` and `token` are the values of `ACTIONS_ID_TOKEN_REQUEST_URL` and `ACTIONS_ID_TOKEN_REQUEST_TOKEN`. */
export interface GitHubTokenService {
  readonly url: URL;
  readonly token: Secret;
  readonly selectProxy: SelectProxy;
}

/**
 * Requests an OpenID Connect token for the current job, as `getIDToken` of GitHub's `@actions/core` does. The token is
 * valid for a few minutes, so each login needs a new one.
 */
export async function requestGitHubIdToken(
  { url, token, selectProxy }: GitHubTokenService,
  audience: string,
): Promise<string> {
  const address = parseAddress(url.origin, url.protocol === 'http:' ? 80 : 443);
  const pool = openHttpNodeConnectionPool(address, { ca: undefined, selectProxy });
  const result = await sendHttpRequest(pool, {
    method: 'GET',
    target: `${url.pathname}${url.search === '' ? '?' : `${url.search}&`}audience=${encodeURIComponent(audience)}`,
    headers: { Authorization: `Bearer ${token.revealText()}`, Accept: 'application/json', 'User-Agent': 'lockstep' },
    body: undefined,
    timeoutMs: identityTokenTimeoutMs,
  });
  pool.agent.destroy();
  if (result.kind !== 'response') throw new Error(result.message);
  const jwt = result.status === 200 ? parseToken(result.body) : undefined;
  if (typeof jwt !== 'string') throw new Error(`${url.origin} returned status ${result.status} and no ID token`);
  return jwt;
}

function parseToken(body: Buffer): unknown {
  try {
    return JSON.parse(body.toString()).value;
  } catch {
    // The parser's message may quote the token.
    return undefined;
  }
}
