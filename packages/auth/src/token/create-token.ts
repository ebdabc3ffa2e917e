import type { Call, Decision } from '@lockstep/contract/engine';
import { requireCidr } from '@lockstep/contract/cidr';
import { isSubnet, ownNetwork } from '@lockstep/net/cidr';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { restoredTerms } from '@lockstep/contract/token-terms';
import type { FieldValues } from '@lockstep/contract/fields';
import { Secret } from '@lockstep/contract/secret';
import type { createFields } from './create-fields.ts';
import { drawAccessor, drawToken } from './draw-token.ts';
import { batchId, isBatch, sealBatchToken } from './batch-token.ts';
import { plainToken } from './facts.ts';
import type { IssuedToken, TokenFact, TokenRole } from './facts.generated.ts';
import { boundsPolicies, policiesByRole } from './role-policies.ts';
import type { TokenHost } from './token-host.ts';
import { tokenKey } from './keys.ts';
import { ancestorsMax, displayNameLengthMax } from './limits.ts';
import { metaPairs } from './token-metadata.ts';
import type { Token } from './lookup.ts';
import { requireCaller } from './require-token.ts';
import { authReply, warningsOf, withIdentity } from './replies.ts';
import { readSalt, tokenId } from './token-id.ts';
import { policiesOfNew } from './token-policies.ts';
import { grantTtl, type Ttl } from '@lockstep/contract/ttl';

type CreateRequest = FieldValues<typeof createFields>;

interface MadeAs {
  /** Set by the `create-orphan` path, which policies can grant separately. */
  readonly isOrphan: boolean;
  readonly path: string;
  readonly role?: TokenRole;
}

/**
 * Issues a child of the caller's token, or an orphan. With root or sudo on the path, the caller may also set an ID, a
 * period and policies beyond its own.
 */
export async function createToken(
  call: Call,
  request: CreateRequest,
  by: { readonly as: MadeAs; readonly host: TokenHost },
): Promise<Decision<TokenFact>> {
  const { as, host } = by;
  const parent = requireCaller(call, host);
  if (isBatch(parent)) throw new LockstepError('invalid-input', 'batch tokens cannot create more tokens');
  if (parent.numUses > 0) throw new LockstepError('invalid-input', 'restricted use token cannot generate child tokens');
  refuseUnprivileged(call, request, as);
  const asked = { ...request, ttl: request.ttl || request.lease };
  const made = withRole(asked, { role: as.role, parent, address: call.from?.address ?? '' });
  requireAlias(request.entity_alias, as.role);
  const isBatchWanted = made.type === 'batch';
  // The decision runs once for validation before the alias is resolved, so a rejected request creates no entity.
  const decide = (aliasEntityId: string): Decision<TokenFact> =>
    isBatchWanted
      ? createBatch(call, made, { parent, as, host, aliasEntityId })
      : createService(call, made, { parent, as, aliasEntityId });
  if (request.entity_alias === '') return told(decide(''), host);
  decide('');
  return told(decide(await host.entityOfAlias(call, request.entity_alias)), host);
}

/**
 * Adds identity policies to the reply and warns about unknown policies. These are not errors, since they may be created
 * later.
 */
function told(decision: Decision<TokenFact>, host: TokenHost): Decision<TokenFact> {
  const { reply } = decision;
  if (typeof reply === 'function') return decision;
  const { auth } = reply;
  if (auth === undefined) return decision;
  const unknown = host.unknownPolicies(auth.policies).map((name) => `Policy "${name}" does not exist`);
  const whole = { ...reply, auth: withIdentity(auth, host.identityPolicies(auth.entityId ?? '')) };
  return {
    ...decision,
    reply: unknown.length === 0 ? whole : { ...whole, warnings: [...(reply.warnings ?? []), ...unknown] },
  };
}

interface MadeFor {
  readonly parent: Token;
  readonly as: MadeAs;
  /** Entity resolved from `entity_alias`, or empty if none was requested. */
  readonly aliasEntityId: string;
}

/** Requires a role that allows the `entity_alias`. Otherwise any caller could impersonate any entity. */
function requireAlias(alias: string, role: TokenRole | undefined): void {
  if (alias === '') return;
  if (role === undefined)
    throw new LockstepError('invalid-input', "'entity_alias' is only allowed in combination with token role");
  if (!role.allowedAliases.some((pattern) => matchesGlob(pattern, alias.toLowerCase())))
    throw new LockstepError('invalid-input', "invalid 'entity_alias' value");
}

function createService(
  call: Call,
  request: CreateRequest,
  { parent, as, aliasEntityId }: MadeFor,
): Decision<TokenFact> {
  const policies = policiesOf(call, request, { parent, as });
  const token = request.id === '' ? drawToken(call.random) : chosenToken(request.id);
  const id = tokenId(readSalt(call.state), token);
  const ttl = isEternal({ request, parent, policies }) ? undefined : ttlOfNew(call, request);
  const issued: IssuedToken = {
    id,
    accessor: drawAccessor(call.random),
    policies,
    displayName: displayName(request.display_name),
    meta: metaPairs(request.meta),
    createdMs: call.now,
    expiresMs: ttl === undefined ? 0 : call.now + ttl.seconds * 1000,
    ttlSeconds: ttl?.seconds ?? 0,
    explicitMaxTtlSeconds: request.explicit_max_ttl,
    periodSeconds: request.period,
    numUses: request.num_uses,
    isRenewable: request.renewable && ttl !== undefined,
    path: as.path,
    ...plainToken,
    isIndexed: call.factVersion >= 2,
    boundCidrs: request.bound_cidrs,
    role: as.role?.name ?? '',
    ...ancestry(parent, as.isOrphan || request.no_parent),
    ...(aliasEntityId === '' ? {} : { entityId: aliasEntityId }),
  };
  const superseded = supersededIds(call);
  requireFree(call, { id, superseded });
  return {
    facts: [
      ...superseded.map((old): TokenFact => ({ type: 'tokenRevoked', id: old, orphansChildren: false })),
      { type: 'tokenIssued', ...issued },
    ],
    expects: superseded.includes(id) ? [] : [{ kind: 'absent', key: tokenKey(id) }],
    reply: {
      auth: authReply(issued, {
        token: token.revealText(),
        ttlSeconds: issued.ttlSeconds,
        isOrphan: issued.parentId === '',
      }),
      ...warningsOf(ttl),
    },
  };
}

function policiesOf(
  call: Call,
  request: CreateRequest,
  { parent, as }: Pick<MadeFor, 'parent' | 'as'>,
): readonly string[] {
  const asked = { policies: request.policies, wantsDefault: !request.no_default_policy };
  if (as.role !== undefined && boundsPolicies(as.role)) return policiesByRole(parent, { ...asked, role: as.role });
  return policiesOfNew(parent, { ...asked, maySurpass: call.caller?.hasSudo === true });
}

/**
 * Overrides the request with the role's settings. Without a role, the new token is restricted to its parent's bound
 * CIDRs.
 */
function withRole(
  request: CreateRequest,
  { role, parent, address }: { readonly role: TokenRole | undefined; readonly parent: Token; readonly address: string },
): CreateRequest {
  const type = request.type === 'default-service' ? 'service' : request.type;
  const bound_cidrs = request.bound_cidrs.map((cidr) => requireCidr('bound_cidrs', cidr));
  if (role === undefined) return { ...request, type, bound_cidrs: withinParent(parent, bound_cidrs) };
  const terms = restoredTerms(role.terms);
  const defaultType = terms.kind === 'default-batch' ? 'batch' : 'service';
  const useLimits = [request.num_uses, terms.numUses].filter((uses) => uses > 0);
  const explicit = [request.explicit_max_ttl, terms.explicitMaxTtlSeconds].filter((seconds) => seconds > 0);
  return {
    ...request,
    bound_cidrs: terms.bindsToAddress
      ? [ownNetwork(address)]
      : terms.boundCidrs.length > 0
        ? terms.boundCidrs
        : bound_cidrs,
    type: terms.kind === 'batch' || terms.kind === 'service' ? terms.kind : (type ?? defaultType),
    no_parent: role.isOrphan,
    no_default_policy: request.no_default_policy || terms.noDefaultPolicy,
    renewable: request.renewable && role.isRenewable,
    period: terms.periodSeconds > 0 ? terms.periodSeconds : request.period,
    explicit_max_ttl: explicit.length === 0 ? 0 : Math.min(...explicit),
    num_uses: useLimits.length === 0 ? 0 : Math.min(...useLimits),
  };
}

function withinParent({ boundCidrs }: Token, asked: readonly string[]): readonly string[] {
  if (asked.length === 0 || boundCidrs.length === 0) return asked.length === 0 ? boundCidrs : asked;
  const outside = asked.find((cidr) => !isSubnet(cidr, boundCidrs));
  if (outside !== undefined)
    throw fieldError('bound_cidrs', `has ${outside}, which is not within the caller's own ${boundCidrs.join(', ')}`);
  return asked;
}

/** Issues a batch token. Nothing is stored, because the token contains its own record. */
function createBatch(
  call: Call,
  request: CreateRequest,
  { parent, as, host, aliasEntityId }: MadeFor & { readonly host: TokenHost },
): Decision<TokenFact> {
  const unfit = (['period', 'num_uses', 'explicit_max_ttl'] as const).find((field) => request[field] > 0);
  if (unfit !== undefined) throw new LockstepError('invalid-input', `batch tokens cannot have "${unfit}" set`);
  const policies = policiesOf(call, request, { parent, as });
  if (policies.includes('root')) throw new LockstepError('invalid-input', 'batch tokens cannot be root tokens');
  const ttl = ttlOfNew(call, request);
  const issued: IssuedToken = {
    ...plainToken,
    id: batchId(call.random),
    accessor: '',
    policies,
    displayName: displayName(request.display_name),
    meta: metaPairs(request.meta),
    createdMs: call.now,
    expiresMs: call.now + ttl.seconds * 1000,
    ttlSeconds: ttl.seconds,
    explicitMaxTtlSeconds: 0,
    periodSeconds: 0,
    numUses: 0,
    isRenewable: false,
    path: as.path,
    boundCidrs: request.bound_cidrs,
    role: as.role?.name ?? '',
    ...ancestry(parent, as.isOrphan || request.no_parent),
    ...(aliasEntityId === '' ? {} : { entityId: aliasEntityId }),
  };
  const given = {
    token: sealBatchToken(host, issued).revealText(),
    ttlSeconds: ttl.seconds,
    isOrphan: issued.parentId === '',
  };
  return { reply: { auth: authReply(issued, given), ...warningsOf(ttl) }, isSecret: true, leavesNoTrace: true };
}

/**
 * Rejects fields that require sudo, for both token types. A role does not waive this check; it sets orphan status and
 * period itself.
 */
function refuseUnprivileged({ caller }: Call, request: CreateRequest, as: MadeAs): void {
  if (caller?.hasSudo === true) return;
  if (request.id !== '')
    throw new LockstepError('invalid-input', 'root or sudo privileges required to specify token id');
  if (request.no_parent && as.role === undefined)
    throw new LockstepError('invalid-input', 'root or sudo privileges required to create orphan token');
  if (request.period > 0)
    throw new LockstepError('invalid-input', 'root or sudo privileges required to create periodic token');
}

function chosenToken(id: string): Secret {
  if (!/^[A-Za-z0-9_-]{1,128}$/.test(id))
    throw new LockstepError('invalid-input', 'id must be 1 to 128 letters, digits, "_" and "-"');
  return Secret.fromText(id);
}

function requireFree(call: Call, made: { readonly id: string; readonly superseded: readonly string[] }): void {
  if (call.state.get(tokenKey(made.id)) !== undefined && !made.superseded.includes(made.id))
    throw new LockstepError('invalid-input', 'cannot create a token with a duplicate ID');
}

/** Reports whether the new token never expires. Only a root token with a non-expiring parent qualifies. */
function isEternal(made: {
  readonly request: CreateRequest;
  readonly parent: Token;
  readonly policies: readonly string[];
}): boolean {
  const { request, parent, policies } = made;
  if (!policies.includes('root') || request.ttl > 0 || request.period > 0 || request.explicit_max_ttl > 0) return false;
  if (parent.expiresMs > 0)
    throw new LockstepError('invalid-input', 'expiring root tokens cannot create non-expiring root tokens');
  return true;
}

function ttlOfNew(call: Call, request: CreateRequest): Ttl {
  const ttl = grantTtl(call.mount, {
    ttlSeconds: request.ttl,
    periodSeconds: request.period,
    explicitMaxTtlSeconds: request.explicit_max_ttl,
    ageSeconds: 0,
  });
  if (ttl.seconds === 0) throw new LockstepError('failed-precondition', 'the mount\'s TTL limits leave the token with a TTL of zero');
  return ttl;
}

/** Returns the parent fields of a new token. A child inherits its parent's entity; an orphan has none. */
function ancestry(
  parent: Token,
  isOrphan: boolean,
): Pick<IssuedToken, 'parentId' | 'parentAccessor' | 'depth' | 'entityId'> {
  if (isOrphan) return { parentId: '', parentAccessor: '', depth: 0, entityId: '' };
  if (parent.depth >= ancestorsMax)
    throw new LockstepError(
      'failed-precondition',
      `this token has ${ancestorsMax} ancestors, which is the maximum; create an orphan instead`,
    );
  return { parentId: parent.id, parentAccessor: parent.accessor, depth: parent.depth + 1, entityId: parent.entityId };
}

function displayName(given: string): string {
  return given === '' ? 'token' : `token-${given.replaceAll(/[^A-Za-z0-9-]+/g, '-')}`.slice(0, displayNameLengthMax);
}

/** Returns the IDs of the tokens issued by an earlier request with this idempotency key. */
function supersededIds(call: Call): readonly string[] {
  return (call.supersedes ?? []).map((result) => result?.['issuedTokenId']).filter((id) => typeof id === 'string');
}
