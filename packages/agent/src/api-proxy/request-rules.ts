// Decides which requests the API proxy passes on.
import type { IncomingHttpHeaders } from 'node:http';
import type { ErrorCode } from '@lockstep/client/client';

/** A response of the proxy itself. */
export interface Refusal {
  readonly status: number;
  readonly code: ErrorCode;
  readonly message: string;
}

export interface RequestHead {
  readonly method: string;
  readonly target: string;
  readonly headers: IncomingHttpHeaders;
}

const methods: ReadonlySet<string> = new Set(['GET', 'HEAD', 'LIST', 'SCAN', 'POST', 'PUT', 'PATCH', 'DELETE']);

export const deny = (message: string): Refusal => ({ status: 403, code: 'denied', message });

/**
 * Returns why a request is not passed on, whichever token it would have.
 *
 * @param port - The port that has received the request, or undefined for the socket.
 */
export function findRefusal({ method, target, headers }: RequestHead, port: number | undefined): Refusal | undefined {
  // With DNS rebinding, a web page reaches the port under a name of its own.
  const hosts = [`127.0.0.1:${port}`, `localhost:${port}`];
  if (port !== undefined && !hosts.includes(headers.host?.toLowerCase() ?? ''))
    return deny(`the Host header must be ${hosts.join(' or ')}`);
  // Node's fetch sends Sec-Fetch-Mode, so that header does not identify a browser.
  const isFromPage = ['origin', 'referer', 'sec-fetch-site'].some((name) => name in headers);
  if (isFromPage || headers['user-agent']?.startsWith('Mozilla/') === true)
    return deny(
      'the agent does not serve browsers; send no Origin, Referer or Sec-Fetch-Site header, and no User-Agent that starts with Mozilla/',
    );
  if (!methods.has(method) || 'upgrade' in headers)
    return {
      status: 405,
      code: 'unsupported-operation',
      message: 'the agent does not pass on this method, or an Upgrade header',
    };
  if (!target.startsWith('/v1/'))
    return { status: 404, code: 'not-found', message: 'the agent passes on only paths that start with /v1/' };
  if (decodePath(target) === undefined)
    return {
      status: 400,
      code: 'invalid-input',
      message: 'the path has a relative segment, or a character that is not allowed or not encoded',
    };
  return undefined;
}

/**
 * Returns why a request must not have the workload's token. The agent renews that token and holds leases under it, and
 * a caller must not be able to take it elsewhere.
 */
export function findTokenRefusal({ target, headers }: RequestHead): Refusal | undefined {
  // A namespace can be in the header, in the path or in both.
  const path = `/${String(headers['x-vault-namespace'] ?? '')}/${decodePath(target)}/`.replaceAll(/\/+/g, '/');
  const [, action] = /\/auth\/token\/((?:lookup|renew|revoke)[^/]*)\//i.exec(path) ?? [];
  // The proxy removes the token from a response, which it cannot do for a wrapped one.
  const isAllowed = action === undefined || (action === 'lookup-self' && !('x-vault-wrap-ttl' in headers));
  if (isAllowed && !path.endsWith('/sys/console/session/')) return undefined;
  return deny(
    "the agent manages the workload's token; to look up, renew or revoke another token, send a token with the request",
  );
}

/** Returns the decoded path after `/v1/`, unless a load balancer and a node could read it differently. */
function decodePath(target: string): string | undefined {
  if (/[^!-~]|#/.test(target)) return undefined;
  try {
    const path = decodeURIComponent(target.slice('/v1/'.length).split('?', 1).join());
    return /[\\\p{Cc}]|%[\da-f]{2}|(^|\/)\.\.?([/;]|$)/iu.test(path) ? undefined : path;
  } catch {
    return undefined;
  }
}
