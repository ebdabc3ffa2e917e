import type { Call, Decision } from '@lockstep/contract/engine';
import { requireCidr } from '@lockstep/contract/cidr';
import { isSubnet, toHostCidr } from '@lockstep/net/cidr';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { parseStoredTokenSettings } from '@lockstep/contract/token-settings';
import type { FieldValues } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import type { createTokenFields } from './create-fields.ts';
import { generateAccessor, generateStampedToken } from './generate-token.ts';
import { generateBatchTokenId, isBatchToken, sealBatchToken } from './batch-token.ts';
import { tokenDefaults } from './facts.ts';
import type { IssuedToken, TokenFact, TokenRole } from './facts.generated.ts';
import { hasPolicyRestrictions, listsAllowedPolicies, resolveRolePolicies } from './role-policies.ts';
import type { TokenEngineRuntime } from './token-runtime.ts';
import { tokenStorageKey } from './keys.ts';
import { tokenAncestorsMax, displayNameLengthMax } from './limits.ts';
import { toTokenMetadataPairs } from './token-metadata.ts';
import { type Token, getTokenNamespace } from './lookup.ts';
import { requireCallerToken } from './require-token.ts';
import { buildAuthReply, formatTtlWarnings, withIdentityPolicies } from './replies.ts';
import { readSalt, deriveTokenId } from './token-id.ts';
import { resolveChildPolicies } from './token-policies.ts';
import { calculateTtl, type EffectiveTtl } from '@lockstep/contract/ttl';
import { encodeNamespaceId, rootNamespace } from '@lockstep/contract/ids';
import type { BuiltInDecision } from '@lockstep/contract/built-in-route';
import { handOverLinks, parsePrincipal, requireLinksWithinLimit } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { getLogTimeMs } from '@lockstep/contract/cluster-time';
import { appendIdentityLinks, derivesFromMember, withLinks } from './links.ts';
import { isBlocked } from './containment/blocks.ts';
import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';
import { sourcesFactVersion } from '@lockstep/contract/login-source';

type CreateRequest = FieldValues<typeof createTokenFields>;

interface CreationMode {
  /** True if the request came through the `create-orphan` endpoint. */
  readonly isOrphan: boolean;
  readonly path: string;
  readonly role?: TokenRole;
  /** The request's `entity_id`, if it is not empty. */
  readonly entityId?: string;
}

/**
 * Creates a child of the caller's token, or an orphan token. Setting a custom ID or a period requires root or sudo
 * privileges. So does granting policies that the caller lacks.
 */
export function createToken(
  call: Call,
  request: CreateRequest,
  options: { readonly mode: CreationMode; readonly runtime: TokenEngineRuntime },
): BuiltInDecision<TokenFact> {
  const { mode, runtime } = options;
  const creator = runtime.applySources(requireCallerToken(call, runtime));
  if (creator === undefined) throw new LockstepError('denied', 'permission denied');
  const parent = toParentInNamespace(call, request, creator);
  if (isBatchToken(parent)) throw new LockstepError('invalid-input', 'batch tokens cannot create more tokens');
  if (parent.numUses > 0) throw new LockstepError('invalid-input', 'restricted use token cannot generate child tokens');
  checkSudoFields(call, request, mode);
  const requested = { ...request, ttl: request.ttl || request.lease };
  const params = applyRoleSettings(requested, { role: mode.role, parent, address: call.from?.address ?? '' });
  requireAlias(request.entity_alias, mode.role);
  const entity = request.entity_alias === '' ? undefined : runtime.resolveAliasEntity(call, request.entity_alias);
  if (mode.entityId) requireEntityChoice(call, creator, { runtime, entityId: mode.entityId });
  const context = { parent, mode, runtime, aliasEntityId: entity?.entityId ?? mode.entityId ?? '' };
  const decision = params.type === 'batch' ? createBatch(call, params, context) : createService(call, params, context);
  const annotated = annotateReply(call, decision, {
    runtime,
    inheritsPolicies: !hasOnlyNamedPolicies(call, params, context),
  });
  return entity === undefined ? annotated : { ...annotated, builtIn: { kind: 'store-identity', facts: entity.facts } };
}

/**
 * Returns the caller's token as the parent of a new token in the call's namespace. A token of an ancestor namespace
 * passes on no policy and no entity, because their names and ids mean something else here.
 */
function toParentInNamespace({ namespace, caller }: Call, request: CreateRequest, token: Token): Token {
  if (namespace.id !== rootNamespace && request.id !== '')
    throw new LockstepError('invalid-input', 'token IDs can only be manually specified in the root namespace');
  if (getTokenNamespace(token) === namespace.id) return token;
  if (caller?.hasSudo !== true)
    throw new LockstepError(
      'invalid-input',
      'root or sudo privileges required to directly generate a token in a child namespace',
    );
  if (request.policies.some((name) => name.toLowerCase() === 'root'))
    throw new LockstepError('invalid-input', 'root tokens may not be created from a parent namespace');
  return { ...token, policies: [], entityId: '' };
}

/**
 * Adds identity policies to the reply. Also adds a warning for unknown policies, which are allowed because they may be
 * created later.
 */
function annotateReply(
  { namespace }: Call,
  decision: Decision<TokenFact>,
  { runtime, inheritsPolicies }: { readonly runtime: TokenEngineRuntime; readonly inheritsPolicies: boolean },
): Decision<TokenFact> {
  const { reply } = decision;
  if (typeof reply === 'function') return decision;
  const { auth } = reply;
  if (auth === undefined) return decision;
  const unknown = runtime.unknownPolicies(namespace.id, auth.policies).map((name) => `Policy "${name}" does not exist`);
  const annotated = {
    ...reply,
    auth: inheritsPolicies
      ? withIdentityPolicies(auth, runtime.identityPolicies(namespace.id, auth.entityId ?? ''))
      : auth,
  };
  return {
    ...decision,
    reply: unknown.length === 0 ? annotated : { ...annotated, warnings: [...(reply.warnings ?? []), ...unknown] },
  };
}

interface CreationContext {
  readonly parent: Token;
  readonly mode: CreationMode;
  readonly runtime: TokenEngineRuntime;
  /** ID of the entity that the request's `entity_alias` or `entity_id` names, or empty. */
  readonly aliasEntityId: string;
}

/**
 * Throws unless a token role is used and allows the requested `entity_alias`. Without this check, any caller could
 * impersonate any entity.
 */
function requireAlias(alias: string, role: TokenRole | undefined): void {
  if (alias === '') return;
  if (role === undefined)
    throw new LockstepError('invalid-input', "'entity_alias' is only allowed in combination with token role");
  if (!role.allowedAliases.some((pattern) => matchesGlob(pattern, alias.toLowerCase())))
    throw new LockstepError('invalid-input', "invalid 'entity_alias' value");
}

/** Only the machine of a cluster's member may choose an entity without a token role. It can generate a root token. */
function requireEntityChoice(
  call: Call,
  creator: Token,
  { runtime, entityId }: { readonly runtime: TokenEngineRuntime; readonly entityId: string },
): void {
  if (call.caller?.hasSudo !== true || creator.entityId !== '' || !derivesFromMember(creator))
    throw new LockstepError(
      'denied',
      'permission denied: entity_id needs sudo, and a token of lockstep up that has no entity',
    );
  if (!runtime.isEntityEnabled(call.namespace.id, entityId))
    throw fieldError('entity_id', 'must be the ID of an entity that is not disabled');
}

function createService(call: Call, request: CreateRequest, context: CreationContext): Decision<TokenFact> {
  const { parent, mode } = context;
  const policies = resolvePolicies(call, request, { parent, mode });
  const custom = request.id === '' ? undefined : parseCustomToken(request.id);
  const salt = readSalt(call.state);
  const ttl = isNonExpiring({ request, parent, policies }) ? undefined : resolveTtl(call, request);
  const draft = inheritLinks(call, request, {
    id: custom === undefined ? '' : deriveTokenId(salt, custom),
    accessor: custom === undefined ? '' : generateAccessor(call.random),
    policies,
    displayName: formatDisplayName(request.display_name),
    meta: toTokenMetadataPairs(request.meta),
    createdMs: call.now,
    expiresMs: ttl === undefined ? 0 : call.now + ttl.seconds * 1000,
    ttlSeconds: ttl?.seconds ?? 0,
    explicitMaxTtlSeconds: request.explicit_max_ttl,
    periodSeconds: request.period,
    numUses: request.num_uses,
    isRenewable: request.renewable && ttl !== undefined,
    path: mode.path,
    ...tokenDefaults,
    boundCidrs: request.bound_cidrs,
    namespace: encodeNamespaceId(call.namespace.id),
    ...describeSources(call, request, context),
  });
  const { token, issued } =
    custom === undefined ? generateStampedToken(draft, salt, call.random) : { token: custom, issued: draft };
  const superseded = listSupersededIds(call);
  requireUnusedId(call, { id: issued.id, superseded });
  return {
    facts: [
      ...superseded.map((old): TokenFact => ({ type: 'tokenRevoked', id: old, orphansChildren: false })),
      { type: 'tokenIssued', ...issued },
    ],
    isCheapToApply: superseded.length === 0,
    reply: {
      auth: buildAuthReply(issued, {
        token: token.revealText(),
        ttlSeconds: issued.ttlSeconds,
        isOrphan: issued.parentId === '',
      }),
      ...formatTtlWarnings(ttl),
    },
  };
}

/** Returns the members of a new token that say from which token, role, login and entity it derives. */
function describeSources(call: Call, request: CreateRequest, context: CreationContext) {
  const { parent, mode, runtime, aliasEntityId } = context;
  const isOrphan = mode.isOrphan || request.no_parent;
  return {
    role: mode.role?.name ?? '',
    roleUid: mode.role?.uid ?? '',
    loginPayload: isOrphan ? runtime.describeOrigin(requireCallerToken(call, runtime)) : tokenDefaults.loginPayload,
    hasOnlyNamedPolicies: hasOnlyNamedPolicies(call, request, context),
    ...buildAncestry(parent, isOrphan),
    ...(aliasEntityId === '' ? {} : { entityId: aliasEntityId, satisfiedMfa: [] }),
  };
}

/**
 * Reports whether a new token gets no policies from the entity that it inherits. That holds if the request or the role
 * lists policies. An `entity_alias` names its entity, whose policies therefore apply.
 */
function hasOnlyNamedPolicies(
  call: Call,
  request: CreateRequest,
  { parent, mode, aliasEntityId }: CreationContext,
): boolean {
  const inheritsEntity = parent.entityId !== '' && aliasEntityId === '' && !mode.isOrphan && !request.no_parent;
  if (!inheritsEntity || call.factVersion < sourcesFactVersion) return false;
  const isListed = request.policies.length > 0 || (mode.role !== undefined && listsAllowedPolicies(mode.role));
  return isListed || parent.hasOnlyNamedPolicies;
}

/** Gives a new token the links of its creator, and those of its `entity_alias` or `entity_id`. */
function inheritLinks(call: Call, { entity_alias: name }: CreateRequest, token: IssuedToken): IssuedToken {
  const timeMs = getLogTimeMs(call);
  const inherited = token.parentId === '' ? listOrphanLinks(call) : (call.caller?.provenance ?? []);
  // An orphan inherits no entity.
  const hasChosenEntity = name !== '' || (token.parentId === '' && token.entityId !== '');
  const alias = name === '' ? undefined : { name, metadata: {} };
  const identity = { mount: call.mount, alias, entityId: token.entityId };
  const linked = withLinks(
    token,
    hasChosenEntity ? appendIdentityLinks(inherited, identity, timeMs) : inherited,
    timeMs,
  );
  if (hasChosenEntity && isBlocked(call.state, () => linked.links))
    throw new LockstepError('denied', `permission denied: the ${name === '' ? 'entity' : 'entity_alias'} is contained`);
  requireLinksWithinLimit(linked.links);
  return linked;
}

/**
 * Hands over the caller's links, and also keeps the time of each link to a login name.
 * A retirement allows later links, and a handover can fall between the retirement's time and its commit.
 */
function listOrphanLinks(call: Call): readonly Link[] {
  return handOverLinks(call).flatMap((link, at) => {
    const { timeMs } = call.caller?.provenance[at] ?? link;
    const isLogin = link.series === '' && parsePrincipal(link.principal, 'login') !== undefined;
    return isLogin && timeMs < link.timeMs ? [{ ...link, timeMs }, link] : [link];
  });
}

function resolvePolicies(
  call: Call,
  request: CreateRequest,
  { parent, mode }: Pick<CreationContext, 'parent' | 'mode'>,
): readonly string[] {
  const requested = { policies: request.policies, wantsDefault: !request.no_default_policy };
  if (mode.role !== undefined && hasPolicyRestrictions(mode.role))
    return resolveRolePolicies(parent, { ...requested, role: mode.role });
  return resolveChildPolicies(parent, { ...requested, hasSudo: call.caller?.hasSudo === true });
}

/**
 * Overrides the request with the role's settings. Without a role, the new token is restricted to its parent's bound
 * CIDRs.
 */
function applyRoleSettings(
  request: CreateRequest,
  { role, parent, address }: { readonly role: TokenRole | undefined; readonly parent: Token; readonly address: string },
): CreateRequest {
  const type = request.type === 'default-service' ? 'service' : request.type;
  const bound_cidrs = request.bound_cidrs.map((cidr) => requireCidr('bound_cidrs', cidr));
  if (role === undefined) return { ...request, type, bound_cidrs: restrictToParentCidrs(parent, bound_cidrs) };
  const tokenSettings = parseStoredTokenSettings(role.tokenSettings);
  const defaultType = tokenSettings.kind === 'default-batch' ? 'batch' : 'service';
  const useLimits = [request.num_uses, tokenSettings.numUses].filter((uses) => uses > 0);
  const explicit = [request.explicit_max_ttl, tokenSettings.explicitMaxTtlSeconds].filter((seconds) => seconds > 0);
  return {
    ...request,
    bound_cidrs: tokenSettings.bindsToAddress
      ? [toHostCidr(address)]
      : tokenSettings.boundCidrs.length > 0
        ? tokenSettings.boundCidrs
        : bound_cidrs,
    type:
      tokenSettings.kind === 'batch' || tokenSettings.kind === 'service' ? tokenSettings.kind : (type ?? defaultType),
    no_parent: role.isOrphan,
    no_default_policy: request.no_default_policy || tokenSettings.noDefaultPolicy,
    renewable: request.renewable && role.isRenewable,
    period: tokenSettings.periodSeconds > 0 ? tokenSettings.periodSeconds : request.period,
    explicit_max_ttl: explicit.length === 0 ? 0 : Math.min(...explicit),
    num_uses: useLimits.length === 0 ? 0 : Math.min(...useLimits),
  };
}

function restrictToParentCidrs({ boundCidrs }: Token, requested: readonly string[]): readonly string[] {
  if (requested.length === 0 || boundCidrs.length === 0) return requested.length === 0 ? boundCidrs : requested;
  const disallowed = requested.find((cidr) => !isSubnet(cidr, boundCidrs));
  if (disallowed !== undefined)
    throw fieldError('bound_cidrs', `has ${disallowed}, which is not within the caller's own ${boundCidrs.join(', ')}`);
  return requested;
}

/** Issues a batch token. Nothing is stored, because the token contains its own record. */
function createBatch(call: Call, request: CreateRequest, context: CreationContext): Decision<TokenFact> {
  const { parent, mode, runtime } = context;
  const unsupported = (['period', 'num_uses', 'explicit_max_ttl'] as const).find((field) => request[field] > 0);
  if (unsupported !== undefined)
    throw new LockstepError('invalid-input', `batch tokens cannot have "${unsupported}" set`);
  const policies = resolvePolicies(call, request, { parent, mode });
  if (policies.includes('root')) throw new LockstepError('invalid-input', 'batch tokens cannot be root tokens');
  const ttl = resolveTtl(call, request);
  const issued = inheritLinks(call, request, {
    ...tokenDefaults,
    id: generateBatchTokenId(call.random),
    accessor: '',
    policies,
    displayName: formatDisplayName(request.display_name),
    meta: toTokenMetadataPairs(request.meta),
    createdMs: call.now,
    expiresMs: call.now + ttl.seconds * 1000,
    ttlSeconds: ttl.seconds,
    explicitMaxTtlSeconds: 0,
    periodSeconds: 0,
    numUses: 0,
    isRenewable: false,
    path: mode.path,
    boundCidrs: request.bound_cidrs,
    namespace: encodeNamespaceId(call.namespace.id),
    ...describeSources(call, request, context),
  });
  const given = {
    token: sealBatchToken(runtime, issued).revealText(),
    ttlSeconds: ttl.seconds,
    isOrphan: issued.parentId === '',
  };
  return {
    reply: { auth: buildAuthReply(issued, given), ...formatTtlWarnings(ttl) },
    isSecret: true,
    isUntracked: true,
  };
}

/**
 * Requires sudo for the `id`, `no_parent` and `period` fields. `no_parent` is exempt if a token role is used, because
 * the role overrides that field.
 */
function checkSudoFields({ caller }: Call, request: CreateRequest, mode: CreationMode): void {
  if (caller?.hasSudo === true) return;
  if (request.id !== '')
    throw new LockstepError('invalid-input', 'root or sudo privileges required to specify token id');
  if (request.no_parent && mode.role === undefined)
    throw new LockstepError('invalid-input', 'root or sudo privileges required to create orphan token');
  if (request.period > 0)
    throw new LockstepError('invalid-input', 'root or sudo privileges required to create periodic token');
}

function parseCustomToken(id: string): Secret {
  if (!/^[A-Za-z0-9_-]{1,128}$/.test(id))
    throw new LockstepError('invalid-input', 'id must be 1 to 128 letters, digits, "_" and "-"');
  return Secret.fromText(id);
}

function requireUnusedId(call: Call, params: { readonly id: string; readonly superseded: readonly string[] }): void {
  if (call.state.get(tokenStorageKey(params.id)) !== undefined && !params.superseded.includes(params.id))
    throw new LockstepError('invalid-input', 'cannot create a token with a duplicate ID');
}

/** Reports whether the new token never expires. This is possible only for a root token whose parent never expires. */
function isNonExpiring(params: {
  readonly request: CreateRequest;
  readonly parent: Token;
  readonly policies: readonly string[];
}): boolean {
  const { request, parent, policies } = params;
  if (!policies.includes('root') || request.ttl > 0 || request.period > 0 || request.explicit_max_ttl > 0) return false;
  if (parent.expiresMs > 0)
    throw new LockstepError('invalid-input', 'expiring root tokens cannot create non-expiring root tokens');
  return true;
}

function resolveTtl(call: Call, request: CreateRequest): EffectiveTtl {
  const ttl = calculateTtl(call.mount, {
    ttlSeconds: request.ttl,
    periodSeconds: request.period,
    explicitMaxTtlSeconds: capTtlByAccessGrants(call, request.explicit_max_ttl),
    ageSeconds: 0,
  });
  if (ttl.seconds === 0)
    throw new LockstepError('failed-precondition', "the mount's TTL limits leave the token with a TTL of zero");
  return ttl;
}

/** Returns a new token's parent and entity. A child token inherits its parent's entity; an orphan has neither. */
function buildAncestry(
  parent: Token,
  isOrphan: boolean,
): Pick<IssuedToken, 'parentId' | 'parentAccessor' | 'depth' | 'entityId' | 'satisfiedMfa'> {
  if (isOrphan) return { parentId: '', parentAccessor: '', depth: 0, entityId: '', satisfiedMfa: [] };
  if (parent.depth >= tokenAncestorsMax)
    throw new LockstepError(
      'failed-precondition',
      `this token has ${tokenAncestorsMax} ancestors, which is the maximum; create an orphan instead`,
    );
  const { entityId, satisfiedMfa } = parent;
  return { parentId: parent.id, parentAccessor: parent.accessor, depth: parent.depth + 1, entityId, satisfiedMfa };
}

function formatDisplayName(given: string): string {
  // As in Vault, each other character becomes a hyphen, and one final hyphen is removed.
  const name = `token-${given.replaceAll(/[^A-Za-z0-9-]/gu, '-')}`;
  return name.replace(/-$/, '').slice(0, displayNameLengthMax);
}

/** Returns the IDs of the tokens issued by an earlier request with this idempotency key. */
function listSupersededIds(call: Call): readonly string[] {
  return (call.supersedes ?? []).map((result) => result?.['issuedTokenId']).filter((id) => typeof id === 'string');
}
