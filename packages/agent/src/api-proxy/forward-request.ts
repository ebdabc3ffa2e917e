import type { IncomingHttpHeaders, OutgoingHttpHeaders } from 'node:http';
import type { HttpRelay, RelayedResponse } from '@lockstep/client/http-relay';
import { RequestError } from '@lockstep/client/request-error';
import type { HostSession } from '../workload/options.ts';
import { responseBytesMax } from './limits.ts';
import { findTokenRefusal, type Refusal, type RequestHead } from './request-rules.ts';

/** Time limit for the cluster's response, including failover. */
const requestDeadlineMs = 30_000;

export interface Upstream {
  readonly relay: HttpRelay;
  /** The workload's own session, and never the host's. */
  readonly session: Pick<HostSession, 'request' | 'getToken'>;
  /** Whether a client's own token is replaced with the workload's. */
  readonly forcesToken: boolean;
}

export interface ProxyRequest extends RequestHead {
  readonly body: Buffer;
  readonly signal: AbortSignal;
}

export interface ProxyResponse {
  readonly status: number;
  readonly headers: OutgoingHttpHeaders;
  readonly body: Buffer;
}

/**
 * Other headers could claim an address, a certificate or a console session. The relay sets the token and the namespace.
 */
const requestHeaders =
  /^(accept|content-(type|encoding)|if-(modified-since|none-match)|user-agent|x-lockstep-(if|want)-state|x-vault-(index|mfa|policy-override|request|wrap-format|wrap-ttl))$/;
const responseHeaders = /^(allow|cache-control|content-type|etag|last-modified|retry-after|x-(lockstep|vault)-.*)$/;

/**
 * Sends a request to the cluster. It gets the workload's token unless it has its own, as with Vault's
 * `use_auto_auth_token`.
 */
export async function forwardRequest(upstream: Upstream, request: ProxyRequest): Promise<ProxyResponse> {
  const { relay, session, forcesToken } = upstream;
  const ownToken = forcesToken ? undefined : findClientToken(request.headers);
  if (ownToken !== undefined) return await send(relay, request, ownToken);
  const refusal = findTokenRefusal(request);
  if (refusal !== undefined) return formatRefusal(refusal);
  try {
    const token = await session.getToken();
    const response = removeToken(await send(relay, request, token), token);
    if (response.status !== 403 || response.headers['x-lockstep-subcode'] === 'policy') return response;
    // If the token has ended, this request makes the session log in again.
    await session.request('read', 'auth/token/lookup-self', {}, { signal: request.signal });
    const next = await session.getToken();
    return next === token ? response : removeToken(await send(relay, request, next), next);
  } catch (error) {
    if (!(error instanceof RequestError)) throw error;
    return formatRefusal({ status: 503, code: 'unavailable', message: `the workload has no token: ${error.message}` });
  }
}

/** Returns a response in the format of the API's errors. */
export function formatRefusal({ status, code, message }: Refusal): ProxyResponse {
  const headers = { 'content-type': 'application/json', 'x-lockstep-error': code };
  return { status, headers, body: Buffer.from(`${JSON.stringify({ errors: [message] })}\n`) };
}

async function send(relay: HttpRelay, request: ProxyRequest, token: string): Promise<ProxyResponse> {
  const { method, target, headers, body, signal } = request;
  const namespace = getHeader(headers, 'x-vault-namespace');
  const idempotencyKey = getHeader(headers, 'idempotency-key');
  const result = await relay.send(
    {
      method,
      target,
      headers: selectHeaders(headers, requestHeaders),
      body: body.length === 0 ? undefined : body,
      responseBytesMax,
    },
    {
      token,
      signal,
      deadlineMs: requestDeadlineMs,
      ...(namespace && { namespace }),
      ...(idempotencyKey && { idempotencyKey }),
    },
  );
  if (result.kind === 'response') return toProxyResponse(result);
  // Like a node, the proxy reports an unknown outcome with a status that clients do not retry.
  if (result.kind === 'unknown')
    return formatRefusal({ status: 409, code: 'outcome-unknown', message: result.message });
  return formatRefusal({
    status: result.code === 'invalid-input' ? 400 : 503,
    code: result.code,
    message: result.message,
  });
}

function toProxyResponse({ status, headers, body }: RelayedResponse): ProxyResponse {
  return { status, headers: selectHeaders(headers, responseHeaders), body };
}

function findClientToken(headers: IncomingHttpHeaders): string | undefined {
  return getHeader(headers, 'x-vault-token') ?? /^bearer +(.+)/i.exec(headers.authorization ?? '')?.[1];
}

/** Returns undefined for an empty value, which some clients send in place of none. */
function getHeader(headers: IncomingHttpHeaders, name: string): string | undefined {
  return String(headers[name] ?? '') || undefined;
}

function selectHeaders(headers: IncomingHttpHeaders, names: RegExp): { readonly [name: string]: string } {
  return Object.fromEntries(
    Object.entries(headers).flatMap(([name, value]) => (names.test(name) ? [[name, String(value)]] : [])),
  );
}

/** `auth/token/lookup-self` returns the token. Searching every response also covers other routes and spellings. */
function removeToken(response: ProxyResponse, token: string): ProxyResponse {
  if (!response.body.includes(token)) return response;
  return { ...response, body: Buffer.from(response.body.toString('latin1').replaceAll(token, ''), 'latin1') };
}
