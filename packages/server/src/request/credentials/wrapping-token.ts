import { tokenDefaults } from '@lockstep/auth/token/facts';
import { type IssuedToken, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { deriveAccessor, generateToken } from '@lockstep/auth/token/generate-token';
import { deriveTokenId, readSalt } from '@lockstep/auth/token/token-id';
import { parseDuration } from '@lockstep/contract/duration';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { encodeNamespaceId } from '@lockstep/contract/ids';
import type { WrappingTerms } from '@lockstep/contract/built-in';
import { cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { wrappedResponsePath } from '@lockstep/engine-system/cubbyhole/keys';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import { withLinks } from '@lockstep/auth/token/links';
import { readTokenRecordByAccessor } from '@lockstep/auth/token/lookup';
import { appendLinks, linksWithIssuersMax } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { requireTtlOutsideStep } from '@lockstep/contract/clock-step';
import type { FactRecord, TransactionExpectation } from '../../apply/transaction.ts';
import type { AdmittedRequest } from '../admitted-request.ts';
import type { ApiRequest } from '../api-request.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { isLoginRoute } from '../audit/login-failures.ts';
import { requireRoomForWrapping } from '../quotas/namespace-quotas.ts';
import {
  findFreePublicWrappingSlot,
  getPublicWrappingFields,
  isPublicWrappingToken,
  occupyPublicWrappingSlot,
  type WrappedRequest,
} from '../wrapping/public-wrapping.ts';
import { rootScope } from '../scope.ts';

/** Maximum TTL of a public wrapping token. A login that awaits MFA, which such a token may hold, lasts as long. */
const publicWrappingTtlSecondsMax = 300;
/** Maximum size of the response in a public wrapping token. It fits a certificate chain. */
const publicWrappingBytesMax = 64 * 1024;

/** A new wrapping token, with the facts and preconditions that store it. */
export interface WrappingTokenFacts {
  readonly facts: readonly FactRecord[];
  readonly expects: readonly TransactionExpectation[];
  readonly wrapped: NonNullable<Reply['wrapped']>;
}

/**
 * Builds a single-use token whose cubbyhole holds `reply`. Intermediaries never see the secret, and the recipient can
 * detect interception.
 */
export function buildWrappingToken(
  runtime: StateReader,
  admitted: WrappedRequest,
  reply: Reply,
  { path, isPublic, ttlSeconds: requestedSeconds, links }: WrappingTerms,
): WrappingTokenFacts {
  const { now, random, factVersion } = admitted.call;
  const value = Buffer.from(JSON.stringify(reply));
  if (isPublic && value.length > publicWrappingBytesMax)
    throw new LockstepError(
      'too-large',
      `a wrapped response of a public path has at most ${publicWrappingBytesMax} bytes; omit X-Vault-Wrap-TTL`,
    );
  const ttlSeconds = isPublic ? Math.min(requestedSeconds, publicWrappingTtlSecondsMax) : requestedSeconds;
  requireTtlOutsideStep(runtime.getRequestTime(now), ttlSeconds);
  const scope = isPublic ? rootScope : admitted.scope;
  const namespace = encodeNamespaceId(scope.id);
  const token = generateToken(random);
  const id = deriveTokenId(readSalt(runtime.state(clusterMounts.token)), token);
  const accessor = deriveAccessor(token);
  const record = buildRecord({ id, accessor, path, namespace, ttlSeconds, createdMs: now });
  const issued = tokenFacts.encode({
    type: 'tokenIssued',
    ...(isPublic
      ? record
      : withLinks(record, inheritLinks(runtime, admitted, reply, links), now + runtime.time.offsetMs)),
    ...(isPublic ? getPublicWrappingFields(admitted.scope, path) : {}),
  });
  const marked = tokenFacts.encode({ type: 'tokenDependentAdded', id, namespace });
  const stored = cubbyholeFacts.encode({ type: 'valueStored', tokenId: id, path: wrappedResponsePath, value });
  const slot = isPublic
    ? occupyPublicWrappingSlot(runtime, admitted, { tokenId: id, reply })
    : { facts: [], expects: [] };
  const wrapped = { token: token.revealText(), accessor, ttlSeconds, createdMs: now, path };
  const wrappedAccessor = reply.auth?.accessor ?? reply.credentialAccessor;
  return {
    facts: [
      { mount: clusterMounts.token, factVersion, fact: issued },
      { mount: clusterMounts.token, factVersion, fact: marked },
      { mount: scope.mounts.cubbyhole, factVersion, fact: stored },
      ...slot.facts,
    ],
    expects: slot.expects,
    wrapped: wrappedAccessor === undefined ? wrapped : { ...wrapped, wrappedAccessor },
  };
}

/**
 * Returns the links of the replaced or the wrapped token, and the caller's. It never fails, because the reply would be
 * lost. After many rewraps it omits earlier callers, who could as well have unwrapped the reply.
 */
function inheritLinks(
  runtime: StateReader,
  { caller, scope }: WrappedRequest,
  { auth }: Reply,
  replaced: readonly Link[] | undefined,
): readonly Link[] {
  const links =
    replaced ?? (auth && readTokenRecordByAccessor(runtime.state(clusterMounts.token), scope.id, auth.accessor)?.links);
  return appendLinks(links?.slice(0, linksWithIssuersMax) ?? [], caller?.provenance ?? []);
}

function buildRecord(
  fields: Pick<IssuedToken, 'id' | 'accessor' | 'path' | 'namespace' | 'ttlSeconds' | 'createdMs'>,
): IssuedToken {
  return {
    ...tokenDefaults,
    ...fields,
    policies: [responseWrappingPolicyName],
    displayName: '',
    meta: [],
    expiresMs: fields.createdMs + fields.ttlSeconds * 1_000,
    explicitMaxTtlSeconds: fields.ttlSeconds,
    periodSeconds: 0,
    numUses: 1,
    isRenewable: false,
    parentId: '',
    parentAccessor: '',
    depth: 0,
  };
}

/** Returns the requested response wrapping TTL in seconds, or undefined if wrapping is not requested. */
export function parseWrapTtl(request: Pick<ApiRequest, 'wrapTtl'>): number | undefined {
  if (request.wrapTtl === undefined || request.wrapTtl === '') return undefined;
  const seconds = parseDuration('X-Vault-Wrap-TTL', request.wrapTtl);
  // Round a sub-second TTL up to one second. Rounding down to zero would disable wrapping and expose the response.
  if (seconds === 0) return /[1-9]/.test(request.wrapTtl) ? 1 : undefined;
  return Math.min(seconds, systemLeaseTtlSeconds);
}

/** Reports whether a reply needed no authentication or no policy, and so gets a public wrapping token. */
export function isPublicReply({ route, token }: AdmittedRequest, { auth }: Reply): boolean {
  if (route.policyCheck === 'none') return true;
  return route.isPublic ? auth === undefined || auth.mfaRequirement !== undefined : isPublicWrappingToken(token);
}

/**
 * Throws if the request's wrapping TTL is invalid, or if there is no room for its wrapping token. Call it before the
 * handler runs, because a later refusal would lose the result of a write.
 */
export function requireWrappable(runtime: StateReader, request: ApiRequest, admitted: AdmittedRequest): void {
  const ttlSeconds = parseWrapTtl(request);
  if (ttlSeconds === undefined) return;
  // No policy has allowed this caller to store a token in the namespace.
  if (admitted.route.policyCheck === 'deny-only')
    throw new LockstepError('invalid-input', 'the response of this path cannot be wrapped; omit X-Vault-Wrap-TTL');
  requireTtlOutsideStep(admitted.call, ttlSeconds);
  if (isPublicReply(admitted, {}) && !isLoginRoute(admitted)) findFreePublicWrappingSlot(runtime, admitted);
  else requireRoomForWrapping(runtime, admitted.scope);
}
