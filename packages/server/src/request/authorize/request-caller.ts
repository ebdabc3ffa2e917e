// Describes the client of a request to its handler. Few handlers use the expensive properties, so those are getters.
// They are in classes because V8 defines the getters of an object literal again for each object.
import { toMetadataMap } from '@lockstep/auth/identity/read-identity';
import { isBatchToken } from '@lockstep/auth/token/batch-token';
import { getTokenLinks } from '@lockstep/auth/token/links';
import { getTokenNamespace } from '@lockstep/auth/token/lookup';
import type { Caller } from '@lockstep/contract/engine';
import type { RequestNetworkOrigin } from '@lockstep/contract/network-origin';
import { emptyIdentity, type TemplateIdentity } from '@lockstep/contract/identity-template';
import type { NamespaceId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { type AclRequestPath, findEquivalentPathRefusal, listRequiredAclChecks } from '@lockstep/policy/policy-path';
import type { Link } from '@lockstep/contract/provenance.generated';
import type { ApiRequest } from '../api-request.ts';
import { mayContain, type PermissionSource, type Principal, readIdentity } from './authenticate.ts';
import { toTemplateIdentity } from '../caller-acl.ts';
import { nameTokenHolder } from './holder-names.ts';
import { getRoutingState, readScope, type Scope } from '../scope.ts';
import { createAccessGrantLink } from '@lockstep/contract/access-grant-links';
import { prependLinks } from '@lockstep/contract/provenance';
import { listUsedAccessGrants } from './used-access-grants.ts';

/** The token of a request, and its permissions on the request's path. */
export class RequestCaller implements Caller {
  readonly tokenId: string;
  readonly accessor: string;
  readonly hasRecord: boolean;
  readonly displayName: string;
  readonly policies: readonly string[];
  readonly isRoot: boolean;
  readonly isFromOtherNamespace: boolean;
  readonly entityId: string;
  readonly hasAccessUnder: Principal['acl']['grantsBelow'];
  /** True once the handler has asked for `hasSudo`, and the caller had it. */
  hasUsedSudo = false;
  readonly #runtime: PermissionSource;
  readonly #scope: Scope;
  readonly #principal: Principal;
  readonly #target: AclRequestPath;
  /** The links of a caller that has access grants. */
  readonly #grantedLinks: readonly Link[] | undefined;

  constructor(runtime: PermissionSource, principal: Principal, scope: Scope, target: AclRequestPath) {
    const { token, acl } = principal;
    this.tokenId = token.id;
    this.accessor = token.accessor;
    this.hasRecord = !isBatchToken(token);
    this.displayName = token.displayName;
    this.policies = token.policies;
    this.isRoot = token.policies.includes('root');
    this.isFromOtherNamespace = getTokenNamespace(token) !== scope.id;
    this.entityId = token.entityId;
    this.hasAccessUnder = acl.grantsBelow;
    this.#runtime = runtime;
    this.#scope = scope;
    this.#principal = principal;
    this.#target = target;
    // A getter would run later, when the policies may no longer be those that admitted the request.
    const used = token.accessGrants && listUsedAccessGrants(runtime, principal, scope, target);
    this.#grantedLinks = used && prependLinks(used.map(createAccessGrantLink), getTokenLinks(token));
  }

  get hasSudo(): boolean {
    const checks = listRequiredAclChecks(this.#principal.acl, this.#target);
    this.hasUsedSudo = checks.every(({ acl, path }) => acl.allowsSudo(path));
    return this.hasUsedSudo;
  }

  get operatorNamespace(): NamespaceId | undefined {
    const runtime = this.#runtime;
    return this.#scope.ancestors.find((id) => mayContain(runtime, this.#principal.token, readScope(runtime, id)));
  }

  get listCapabilities(): Caller['listCapabilities'] {
    return (path) => this.#principal.acl.capabilities(path);
  }

  get mayAlso(): Caller['mayAlso'] {
    const { acl } = this.#principal;
    const { versionedMount } = this.#target;
    const given = { parameters: {}, wrapSeconds: undefined };
    return (capability, path) =>
      acl.allows(path, capability, given) &&
      findEquivalentPathRefusal(acl, { path, versionedMount }, { anyOf: [capability], given }) === undefined;
  }

  get readsOnlyThroughTeam(): boolean {
    const given = { parameters: {}, wrapSeconds: undefined };
    return listRequiredAclChecks(this.#principal.acl, this.#target).some(
      ({ acl, path }) =>
        acl.allows(path, 'read', given) && !acl.allows(path, 'read', { ...given, excludesTeams: true }),
    );
  }

  get holderName(): string {
    return nameTokenHolder(this.#runtime, this.#scope, this.#principal.token);
  }

  get satisfiedMfa(): readonly string[] {
    return this.#principal.token.satisfiedMfa;
  }

  get provenance(): readonly Link[] {
    return this.#grantedLinks ?? getTokenLinks(this.#principal.token);
  }

  get identity(): TemplateIdentity {
    const { token } = this.#principal;
    // A claim or a certificate's name must not attest a temporary membership.
    const identity =
      token.accessGrants === undefined
        ? this.#principal.identity
        : readIdentity(this.#runtime, this.#scope, token.entityId);
    if (identity === undefined || this.isFromOtherNamespace) return emptyIdentity;
    const shared = toTemplateIdentity(identity);
    // Only a login's token has a mount. The metadata of any other token is whatever its creator chose.
    const mount = readMountTable(getRoutingState(this.#runtime, this.#scope.mounts)).byId.get(token.loginMount);
    if (mount === undefined) return shared;
    return { ...shared, login: { mountAccessor: mount.accessor, metadata: toMetadataMap(token.meta) } };
  }
}

/** The connection and headers of a request. */
export class NetworkOrigin implements RequestNetworkOrigin {
  readonly address: string;
  readonly transport: ApiRequest['transport'];
  readonly requestId: string;
  readonly sentPath: string | undefined;
  /** A login inherits the certificate's links only if it read it. Otherwise the certificate may be a proxy's. */
  wasCertificateRead = false;
  /** Like `wasCertificateRead`. */
  wasBearerTokenRead = false;
  readonly #request: ApiRequest;

  constructor(request: ApiRequest) {
    this.address = request.remoteAddress;
    this.transport = request.transport;
    this.requestId = request.requestId;
    this.sentPath = request.sentPath;
    this.#request = request;
  }

  get modifiedSinceMs(): number | undefined {
    const { transport, headerValues } = this.#request;
    const [date = ''] = transport === 'http' ? (headerValues?.('if-modified-since') ?? []) : [];
    return /^\w{3}, \d\d \w{3} \d{4} [\d:]{8} (?:GMT|UTC)$/.test(date) ? Date.parse(date) || undefined : undefined;
  }

  get userAgent(): string | undefined {
    return this.#request.headerValues?.('user-agent')[0];
  }

  get webOrigin(): string | undefined {
    return this.#request.headerValues?.('origin')?.[0];
  }

  get bearerToken(): Secret | undefined {
    this.wasBearerTokenRead = true;
    return findBearerToken(this.#request);
  }

  get impliedSvid(): ApiRequest['impliedSvid'] {
    return this.#request.impliedSvid;
  }

  get basicCredentials(): Secret | undefined {
    const [, encoded] = /^basic +(\S+)$/i.exec(this.#request.headerValues?.('authorization')?.[0] ?? '') ?? [];
    return encoded === undefined ? undefined : new Secret(Buffer.from(encoded, 'base64'));
  }

  get certificate(): Uint8Array | undefined {
    this.wasCertificateRead = true;
    return this.#request.clientCertificate?.();
  }

  get authorities(): readonly Uint8Array[] {
    return this.#request.clientIntermediates?.() ?? [];
  }
}

/** Returns the token of a request's `Authorization: Bearer` header, which may differ from its `token`. */
export function findBearerToken({ headerValues }: ApiRequest): Secret | undefined {
  const [, value] = /^bearer +(\S.*)/i.exec(headerValues?.('authorization')?.[0] ?? '') ?? [];
  return value === undefined ? undefined : Secret.fromText(value.trim());
}
