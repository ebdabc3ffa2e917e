// Converts a client's request for a plugin, and the plugin's answer for the client.
import { hash } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { isJsonObject } from '@lockstep/contract/json';
import type { MountRecord } from '@lockstep/engine-system/facts.generated';
import type { PluginOperation } from '@lockstep/plugin-host/backend';
import type { RequestContext } from '../../../request/admitted-request.ts';
import type { ApiRequest } from '../../../request/api-request.ts';
import { findBearerToken } from '../../../request/authorize/request-caller.ts';
import { getPluginPath } from '../../../request/routing/resolve-mount.ts';
import { parseWrapTtl } from '../../../request/credentials/wrapping-token.ts';
import type { InstanceAnswer, InstanceRequest } from './instance-calls.ts';
import { describeConnection } from './logins.ts';

type HeaderSettings = Pick<MountRecord, 'requestHeaders' | 'responseHeaders'>;

/** Request headers that carry a credential of this cluster. No setting passes them to a plugin. */
const credentialHeaders: ReadonlySet<string> = new Set(['x-vault-token', 'x-vault-mfa', 'cookie']);

/** Response headers that frame the message, or that protect the console's origin. No setting lets a plugin set them. */
const reservedResponseHeader =
  /^(?:content-(?:length|type|encoding|security-policy)|transfer-encoding|connection|keep-alive|upgrade|trailer|set-cookie|x-content-type-options|access-control-.*|x-lockstep-.*|x-vault-.*)$/;

export function toInstanceRequest(
  { request, admitted }: Pick<RequestContext, 'request' | 'admitted'>,
  operation: PluginOperation,
  { requestHeaders }: HeaderSettings,
): InstanceRequest {
  const { route, caller, token, mount, fields, call } = admitted;
  const data = fields['data'];
  return {
    id: request.requestId,
    operation,
    path: getPluginPath(request.operation, mount.relativePath),
    data: isJsonObject(data) ? data : {},
    access: route.isPublic ? 'public' : route.needsSudo ? 'sudo' : 'token',
    // No policy has authorized the token for a public path.
    caller:
      route.isPublic || caller === undefined || token === undefined
        ? undefined
        : {
            displayName: caller.displayName,
            entityId: caller.isFromOtherNamespace === true ? '' : caller.entityId,
            tokenAccessor: caller.accessor,
            tokenDigest: hash('sha256', `${mount.view.id} ${token.id}`),
          },
    headers: selectRequestHeaders(request, requestHeaders),
    ...describeConnection(call.from),
  };
}

function selectRequestHeaders(request: ApiRequest, allowed: readonly string[]): InstanceRequest['headers'] {
  const token = request.token?.revealText();
  const entries = (allowed.length === 0 ? [] : (request.headerNames?.() ?? []))
    .filter((name) => isListed(allowed, name) && !credentialHeaders.has(name))
    .filter((name) => name !== 'authorization' || findBearerToken(request) === undefined)
    .map((name) => [toCanonicalName(name), request.headerValues?.(name) ?? []] as const)
    .filter(([, values]) => token === undefined || !values.some((value) => value.includes(token)));
  return Object.fromEntries(entries);
}

/** Converts an answer that is not an error. The lease and the token are added later. */
export function toReply(request: ApiRequest, answer: InstanceAnswer, { responseHeaders }: HeaderSettings): Reply {
  if (answer.kind !== 'response') return {};
  const { data, raw, warnings } = answer;
  const headers = Object.fromEntries(
    Object.entries(answer.headers)
      .filter(
        ([name]) => isListed(responseHeaders, name.toLowerCase()) && !reservedResponseHeader.test(name.toLowerCase()),
      )
      .map(([name, values]) => [name, values.join(', ')]),
  );
  const common = warnings.length === 0 ? {} : { warnings };
  if (raw === undefined) {
    const hasKeys = request.operation !== 'list' || (data?.['keys'] ?? null) !== null;
    const http = Object.keys(headers).length === 0 ? {} : { http: { status: 200, headers } };
    if (!hasKeys && warnings.length === 0) return {};
    return { ...common, ...http, data: data ?? {} };
  }
  const { status, contentType, base64 } = raw;
  if (status < 200 || status > 599 || !/^[ -~]{0,256}$/.test(contentType))
    throw new LockstepError('internal', 'the plugin returned an invalid HTTP status or content type');
  // A raw body cannot be wrapped, and must not leave unwrapped.
  if ((findWrapTtl(answer) ?? parseWrapTtl(request)) !== undefined)
    return { ...common, data: { http_status_code: status, http_content_type: contentType, http_raw_body: base64 } };
  // The console has the same origin, and its content security policy trusts that origin's scripts and styles.
  const servedType = /script|css/i.test(contentType) ? 'text/plain' : contentType;
  const protective = { 'Content-Security-Policy': 'sandbox', 'X-Content-Type-Options': 'nosniff' };
  const body = Buffer.from(base64, 'base64');
  return {
    ...common,
    raw: { contentType: servedType, body },
    http: { status, headers: { ...headers, ...protective } },
  };
}

/** Returns the TTL in seconds with which the plugin demands that its answer be wrapped, if it does. */
export function findWrapTtl(answer: InstanceAnswer): number | undefined {
  return answer.kind === 'response' && answer.wrapTtlSeconds > 0 ? answer.wrapTtlSeconds : undefined;
}

function isListed(patterns: readonly string[], name: string): boolean {
  return patterns.some((pattern) => matchesGlob(pattern.toLowerCase(), name));
}

/** Returns the spelling by which Go finds a header, such as `X-Request-Id`. */
function toCanonicalName(name: string): string {
  return name.replaceAll(/(?:^|-)[a-z]/g, (start) => start.toUpperCase());
}
