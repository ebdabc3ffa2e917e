import type { AuthReply, Call, Expectation, LoginGrant, MountView } from '@lockstep/contract/engine';
import { isAddressInCidrs, toHostCidr } from '@lockstep/net/cidr';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import { calculateTtl, type EffectiveTtl } from '@lockstep/contract/ttl';
import { generateBatchTokenId, sealBatchToken } from './batch-token.ts';
import { generateStampedToken } from './generate-token.ts';
import { tokenDefaults } from './facts.ts';
import { type IssuedToken, tokenFacts } from './facts.generated.ts';
import { tokenStorageKey } from './keys.ts';
import { displayNameLengthMax, policiesPerTokenMax } from './limits.ts';
import { buildAuthReply } from './replies.ts';
import { toTokenMetadataPairs } from './token-metadata.ts';
import type { TokenEngineRuntime } from './token-runtime.ts';
import { readSalt } from './token-id.ts';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import { encodeNamespaceId } from '@lockstep/contract/ids';
import { requireLinksWithinLimit } from '@lockstep/contract/provenance';
import { appendIdentityLinks, withLinks } from './links.ts';
import { capTtlByLinks } from '@lockstep/contract/access-grant-links';

/** Maximum login data in a batch token. A login with more, such as a long certificate chain, gets a service token. */
const batchPayloadBytesMax = 4 * 1024;

/** A token issued for a login: the record to commit to the token store, and the response for the client. */
export interface LoginToken {
  /** The write that stores the token. Undefined for a batch token, which is not stored. */
  readonly record: { readonly fact: Buffer; readonly expect: Expectation } | undefined;
  /** Absent if the login awaits a second factor. */
  readonly issued?: IssuedToken;
  readonly auth: AuthReply;
  readonly warnings: readonly string[];
}

interface LoginTokenOptions {
  readonly tokens: Pick<ReadableState, 'get'>;
  readonly runtime: Pick<TokenEngineRuntime, 'sealToken' | 'timeOffsetMs'>;
  readonly mount: MountView;
  /** Login path, such as `auth/approle/login`. */
  readonly path: string;
  readonly login: LoginGrant;
  /** Client IP address. */
  readonly address: string;
  readonly entityId: string;
  /** See `IssuedToken.satisfiedMfa`. */
  readonly satisfiedMfa?: readonly string[];
  /** See `IssuedToken.roleUid`. */
  readonly roleUid?: string;
  /** The auth method's `LoginSource.reducePayload`. Without it, a batch token gets no payload. */
  readonly reducePayload?: (payload: Uint8Array) => Uint8Array;
  readonly now: number;
  readonly random: Call['random'];
}

/**
 * Issues an orphan token with the login's policies and a TTL bounded by the role and the auth mount.
 *
 * @throws {LockstepError} `denied` if the client address is outside the bound CIDRs; `failed-precondition` if the
 * policies, TTL or use limit are not allowed.
 */
export function issueLoginToken(options: LoginTokenOptions): LoginToken {
  const { draft, ttl, makesBatch } = draftLoginToken(options);
  const { token, issued } = makesBatch
    ? { token: sealBatchToken(options.runtime, draft), issued: draft }
    : generateStampedToken(draft, readSalt(options.tokens), options.random);
  return {
    record: makesBatch
      ? undefined
      : {
          fact: tokenFacts.encode({ type: 'tokenIssued', ...issued }),
          expect: { kind: 'absent', key: tokenStorageKey(issued.id) },
        },
    auth: buildAuthReply(issued, { token: token.revealText(), ttlSeconds: ttl.seconds, isOrphan: true }),
    warnings: ttl.warnings,
    issued,
  };
}

/** Makes the checks of {@link issueLoginToken}, and returns the token's record without a value or an accessor. */
export function draftLoginToken(options: LoginTokenOptions): {
  readonly draft: IssuedToken;
  readonly ttl: EffectiveTtl;
  readonly makesBatch: boolean;
} {
  const { login, mount, now, random } = options;
  const { tokenSettings } = login;
  requireAllowedAddress(login, options.address);
  // The client holds a batch token's payload, so it must not contain a credential.
  const batchPayload =
    resolveTokenType(mount, tokenSettings) === 'batch'
      ? (options.reducePayload?.(login.payload) ?? tokenDefaults.loginPayload)
      : undefined;
  const makesBatch = batchPayload !== undefined && batchPayload.length <= batchPayloadBytesMax;
  const ttl = resolveTtl(options);
  if (ttl.seconds === 0)
    throw new LockstepError('failed-precondition', "the mount's TTL limits leave the token with a TTL of zero");
  const draft = inheritLinks(options, {
    ...tokenDefaults,
    id: makesBatch ? generateBatchTokenId(random) : '',
    accessor: '',
    policies: resolveLoginPolicies(login),
    displayName: [mount.path.slice('auth/'.length, -1), login.displayName]
      .filter((part) => part !== '')
      .join('-')
      .slice(0, displayNameLengthMax),
    meta: toTokenMetadataPairs(login.metadata),
    createdMs: now,
    expiresMs: now + ttl.seconds * 1_000,
    ttlSeconds: ttl.seconds,
    explicitMaxTtlSeconds: tokenSettings.explicitMaxTtlSeconds,
    maxTtlSeconds: tokenSettings.maxTtlSeconds,
    periodSeconds: tokenSettings.periodSeconds,
    numUses: tokenSettings.numUses,
    isRenewable: !makesBatch && login.isRenewable !== false,
    path: options.path,
    parentId: '',
    parentAccessor: '',
    depth: 0,
    loginMount: mount.id,
    namespace: encodeNamespaceId(mount.namespace),
    loginPayload: makesBatch ? batchPayload : login.payload,
    boundCidrs: tokenSettings.bindsToAddress ? [toHostCidr(options.address)] : tokenSettings.boundCidrs,
    entityId: options.entityId,
    loginRole: login.role ?? '',
    roleUid: options.roleUid ?? '',
    satisfiedMfa: options.satisfiedMfa ?? [],
  });
  return { draft, ttl, makesBatch };
}

function resolveTtl({ login, mount, now, runtime }: LoginTokenOptions): EffectiveTtl {
  const bounds = getTtlBounds(login);
  const maxSeconds = capTtlByLinks(login.provenance, now + runtime.timeOffsetMs(), bounds.explicitMaxTtlSeconds);
  return calculateTtl(mount, { ...bounds, explicitMaxTtlSeconds: maxSeconds, ageSeconds: 0 });
}

/** Adds the links of the presented credential, the alias and the entity. */
function inheritLinks({ login, mount, entityId, now, runtime }: LoginTokenOptions, token: IssuedToken): IssuedToken {
  const { provenance, alias } = login;
  if (provenance === undefined) return token;
  const timeMs = now + runtime.timeOffsetMs();
  const linked = withLinks(token, appendIdentityLinks(provenance, { mount, alias, entityId }, timeMs), timeMs);
  requireLinksWithinLimit(linked.links);
  return linked;
}

function requireAllowedAddress({ tokenSettings, allowsAnyLoginAddress }: LoginGrant, address: string): void {
  if (
    tokenSettings.boundCidrs.length > 0 &&
    allowsAnyLoginAddress !== true &&
    !isAddressInCidrs(tokenSettings.boundCidrs, address)
  )
    throw new LoginFailedError('denied', 'permission denied', 'the client address is outside token_bound_cidrs');
}

/**
 * Resolves the token type as Vault does: a type forced by the mount, then the role's type, then the mount's default.
 */
function resolveTokenType(
  { tokenKind = 'default' }: Pick<MountView, 'tokenKind'>,
  { kind: roleKind, numUses }: LoginGrant['tokenSettings'],
): 'service' | 'batch' {
  const decisive = tokenKind === 'service' || tokenKind === 'batch' || roleKind === 'default' ? tokenKind : roleKind;
  if (decisive !== 'batch' && decisive !== 'default-batch') return 'service';
  // Batch tokens are not stored, so their uses cannot be counted.
  if (numUses > 0)
    throw new LockstepError(
      'failed-precondition',
      'batch tokens cannot enforce token_num_uses: remove the limit or change token_type',
    );
  return 'batch';
}

/** Returns a login's TTL bounds for `calculateTtl`. The role's maximum TTL applies only to non-periodic tokens. */
export function getTtlBounds({ tokenSettings }: Pick<LoginGrant, 'tokenSettings'>): {
  readonly ttlSeconds: number;
  readonly periodSeconds: number;
  readonly explicitMaxTtlSeconds: number;
} {
  const maxima = [
    tokenSettings.explicitMaxTtlSeconds,
    tokenSettings.periodSeconds > 0 ? 0 : tokenSettings.maxTtlSeconds,
  ];
  const set = maxima.filter((seconds) => seconds > 0);
  return {
    ttlSeconds: tokenSettings.ttlSeconds,
    periodSeconds: tokenSettings.periodSeconds,
    explicitMaxTtlSeconds: set.length === 0 ? 0 : Math.min(...set),
  };
}

function resolveLoginPolicies({ tokenSettings }: LoginGrant): readonly string[] {
  const named = tokenSettings.policies.map((name) => name.toLowerCase());
  const policies = new Set(tokenSettings.noDefaultPolicy ? named : [...named, 'default']);
  if (policies.has('root')) throw new LockstepError('failed-precondition', 'auth methods cannot create root tokens');
  if (policies.size > policiesPerTokenMax)
    throw new LockstepError('failed-precondition', `a token has at most ${policiesPerTokenMax} policies`);
  return [...policies].sort();
}

/**
 * Checks that a renewal still grants the token's policies. Only a renewal learns of a change in another system, such as
 * the groups of a directory. As in OpenBao, the `default` policy is ignored.
 *
 * @throws {LockstepError} `failed-precondition` if a policy is missing.
 */
export function requirePoliciesGranted({ policies }: Pick<IssuedToken, 'policies'>, login: LoginGrant): void {
  const granted = resolveLoginPolicies(login);
  if (policies.some((name) => name !== 'default' && !granted.includes(name)))
    throw new LockstepError('failed-precondition', 'policies have changed, not renewing; log in again');
}
