// Converts the pipeline's requests, tokens and responses to the input of an audit entry.
import type { AuditedCaller, AuditedWorkload } from '@lockstep/audit/audited-auth';
import type { UnhashedAuditFields } from '@lockstep/audit/audited-data';
import type {
  AuditedHeader,
  AuditedLogin,
  AuditedRefusal,
  AuditedRequest,
  AuditedResponse,
} from '@lockstep/audit/entry';
import { isBatchToken } from '@lockstep/auth/token/batch-token';
import type { Token } from '@lockstep/auth/token/lookup';
import { getTokenMetadata, getTokenRoleAndUser } from '@lockstep/auth/token/token-metadata';
import { tryParseDuration } from '@lockstep/contract/duration';
import type { Engine, EngineRoute, MountView, Reply } from '@lockstep/contract/engine';
import type { Fields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { isListOperation } from '@lockstep/contract/operation';
import type { SecretDeclarations } from '@lockstep/contract/secret-fields';
import type { AuditHeaderConfig } from '@lockstep/engine-system/audit/facts.generated';
import { findBuiltInMount } from '@lockstep/engine-system/built-in-mounts';
import type { ApiRequest, RejectedRequest } from '../api-request.ts';
import type { LoginFailure } from './login-failures.ts';
import type { Scope } from '../scope.ts';

/** The audited fields of a request from a listener or from autopilot. */
export type AuditableRequest = Pick<
  ApiRequest,
  | 'requestId'
  | 'operation'
  | 'path'
  | 'data'
  | 'remoteAddress'
  | 'remotePort'
  | 'token'
  | 'headerValues'
  | 'auditedByRequestId'
  | 'isProbe'
> & {
  readonly transport: ApiRequest['transport'] | 'autopilot';
  readonly wrapTtl?: ApiRequest['wrapTtl'];
  readonly scope?: Scope;
};

export interface AuditedMount {
  readonly pluginName?: string;
  readonly engine: SecretDeclarations & Pick<Engine, 'kind' | 'plainAuditFields' | 'plainAuditRequestFields'>;
  readonly view: Pick<MountView, 'path' | 'auditNonHmacKeys'> & { readonly accessor?: string };
}

/** The mount and route that a request's path matches. A built-in mount may be omitted. */
export interface RoutedRequest {
  readonly mount?: AuditedMount | undefined;
  readonly route?: Pick<EngineRoute, 'fields' | 'userData' | 'mayBePoll'> | undefined;
}

/** A caller's token, and the results of the authorization steps that the request has reached. */
export interface CallerAccess {
  readonly token: Token;
  /** Called once for each token record. */
  readonly findWorkload: () => AuditedWorkload | undefined;
  readonly identityPolicies: readonly string[] | undefined;
  readonly isAllowed: boolean | undefined;
  /** True for a write that needs the `create` capability. */
  readonly isCreate: boolean;
}

export function toAuditedRequest(
  request: AuditableRequest,
  context: {
    readonly mount: AuditedMount | undefined;
    readonly declaredFields: Fields | undefined;
    readonly access: CallerAccess | undefined;
    readonly isAdmitted: boolean;
    readonly headers: readonly AuditHeaderConfig[];
  },
): AuditedRequest {
  const { mount, declaredFields, access, isAdmitted } = context;
  return {
    id: request.requestId,
    operation: access?.isCreate === true ? 'create' : request.operation,
    namespace: request.scope,
    path: request.path,
    data: request.data as JsonObject,
    declaredFields,
    remoteAddress: request.remoteAddress,
    remotePort: request.remotePort,
    transport: request.transport,
    token: request.token?.reveal(),
    isAllowed: isAdmitted || access?.isAllowed,
    identityPolicies: access?.identityPolicies,
    mount: describeMount(request.path, mount),
    wrapTtlSeconds: request.wrapTtl === undefined ? undefined : tryParseDuration(request.wrapTtl) || undefined,
    headers: selectHeaders(request, context.headers),
    // The fields of a refused request are not validated, so any of them could hold a secret.
    nonHmac: isAdmitted ? selectNonHmacKeys(mount, 'request') : undefined,
  };
}

const callersByToken = new WeakMap<Token, AuditedCaller>();

/** Returns the same object for the same token record, which lets the formatter reuse its JSON. */
export function toAuditedCaller({ token, findWorkload }: CallerAccess): AuditedCaller {
  const cached = callersByToken.get(token);
  if (cached !== undefined) return cached;
  const caller: AuditedCaller = {
    accessor: token.accessor,
    displayName: token.displayName,
    policies: token.policies,
    metadata: getTokenMetadata(token),
    tokenType: isBatchToken(token) ? 'batch' : 'service',
    entityId: token.entityId,
    ttlSeconds: token.ttlSeconds,
    createdMs: token.createdMs,
    login: getTokenRoleAndUser(token),
    workload: findWorkload(),
  };
  callersByToken.set(token, caller);
  return caller;
}

export function toAuditedReply(
  { operation }: AuditableRequest,
  { raw, http, data, auth, lease, wrapped, warnings, audited: summary }: Reply,
  { mount, route, login }: RoutedRequest & { readonly login: AuditedLogin | undefined },
): AuditedResponse {
  return {
    kind: 'succeeded',
    // Unlike Vault, do not hash a raw body: a CRL can have many megabytes.
    data: raw === undefined ? data : { ...data, http_content_type: raw.contentType },
    httpStatus: raw === undefined ? undefined : (http?.status ?? 200),
    auth,
    leaseId: lease?.id,
    wrapped,
    warnings,
    nonHmac: selectNonHmacKeys(mount, isListOperation(operation) ? 'list' : 'response'),
    userData: mount?.engine.hasSecretBodies === true ? 'all' : route?.userData,
    login,
    ...summary,
  };
}

export function toAuditedRefusal(
  { code, messages }: RejectedRequest['refusal'],
  { login, hasInvalidToken = false }: { readonly login?: LoginFailure | undefined; readonly hasInvalidToken?: boolean },
): AuditedRefusal {
  const refusal = { kind: 'refused', error: [code, ...messages].join(': '), login } as const;
  if (login !== undefined && code === 'invalid-input') return { ...refusal, vaultError: 'invalid credentials' };
  if (code !== 'denied') return refusal;
  const vaultError = hasInvalidToken
    ? '2 errors occurred:\n\t* permission denied\n\t* invalid token\n\n'
    : '1 error occurred:\n\t* permission denied\n\n';
  return { ...refusal, vaultError };
}

/** Describes a mount as `sys/mounts` lists it. Several engines serve a built-in mount, and two serve the type `kv`. */
function describeMount(requestPath: string, mount: AuditedMount | undefined): AuditedRequest['mount'] {
  const builtIn = findBuiltInMount(mount?.view.path ?? requestPath);
  if (builtIn !== undefined) return { type: builtIn.kind, path: builtIn.path, accessor: builtIn.accessor };
  if (mount === undefined) return undefined;
  const { engine, view, pluginName } = mount;
  return {
    type: pluginName ?? (engine.kind === 'kv-v1' ? 'kv' : engine.kind),
    path: view.path,
    accessor: view.accessor,
  };
}

/** Returns the fields that the mount excludes from hashing, and its engine's secret fields. */
function selectNonHmacKeys(
  mount: AuditedMount | undefined,
  part: 'request' | 'response' | 'list',
): UnhashedAuditFields | undefined {
  if (mount === undefined) return undefined;
  const { engine, view } = mount;
  if (engine.hasSecretBodies === true && part !== 'list') return { engine, keys: [] };
  if (part === 'request')
    return { engine, keys: [...(engine.plainAuditRequestFields ?? []), ...(view.auditNonHmacKeys?.request ?? [])] };
  return { engine, keys: [...(engine.plainAuditFields ?? []), ...(view.auditNonHmacKeys?.response ?? [])] };
}

/** The headers that Vault logs without configuration. */
const defaultHeaders = ['user-agent', 'x-correlation-id', 'correlation-id'];

function selectHeaders(
  { headerValues }: AuditableRequest,
  configured: readonly AuditHeaderConfig[],
): readonly AuditedHeader[] {
  if (headerValues === undefined) return [];
  const headers = configured.map(({ name, isHashed }) => ({ name, values: headerValues(name), isHashed }));
  for (const name of defaultHeaders)
    if (!configured.some((header) => header.name === name))
      headers.push({ name, values: headerValues(name).slice(0, 1), isHashed: false });
  return headers.filter(({ values }) => values.length > 0);
}
