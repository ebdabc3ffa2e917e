import { tokenDefaults } from '@lockstep/auth/token/facts';
import { generateAccessor, generateToken } from '@lockstep/auth/token/generate-token';
import { readSalt, deriveTokenId } from '@lockstep/auth/token/token-id';
import { parseDuration } from '@lockstep/contract/duration';
import type { Reply } from '@lockstep/contract/engine';
import { type TimeMs, encodeNamespaceId } from '@lockstep/contract/ids';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { wrappedResponsePath } from '@lockstep/engine-system/cubbyhole/keys';
import { systemLeaseTtlSeconds } from '@lockstep/engine-system/limits';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import { LockstepError } from '@lockstep/contract/errors';
import type { FactRecord } from '../../apply/transaction.ts';
import type { ApiRequest } from '../../request/api-request.ts';
import type { Host } from '../../request/host.ts';
import type { RequestContext } from '../../request/finalize-response.ts';
import type { Scope } from '../../request/scope.ts';

/** Returns the requested response wrapping TTL in seconds, or undefined if wrapping is not requested. */
function parseWrapTtl(request: Pick<ApiRequest, 'wrapTtl'>): number | undefined {
  if (request.wrapTtl === undefined || request.wrapTtl === '') return undefined;
  const seconds = parseDuration('X-Vault-Wrap-TTL', request.wrapTtl);
  // Round a sub-second TTL up to one second. Rounding down to zero would disable wrapping and expose the response.
  if (seconds === 0) return /[1-9]/.test(request.wrapTtl) ? 1 : undefined;
  return Math.min(seconds, systemLeaseTtlSeconds);
}

/**
 * Stores a reply in the cubbyhole of a new single-use token and returns that token instead. Intermediaries never see
 * the secret, and the recipient can detect interception.
 */
export async function wrapReply(
  host: Host,
  options: {
    /** The namespace that the wrapping token belongs to. */
    readonly scope: Scope;
    readonly reply: Reply;
    /** Path of the request whose reply is wrapped. */
    readonly path: string;
    readonly ttlSeconds: number;
    readonly now: TimeMs;
    readonly deadline: number;
  },
): Promise<Reply> {
  const { scope, reply, path, ttlSeconds, now } = options;
  const namespace = encodeNamespaceId(scope.id);
  const { random, factVersion } = host;
  const token = generateToken(random);
  const id = deriveTokenId(readSalt(host.state(clusterMounts.token)), token);
  const accessor = generateAccessor(random);
  const issued = tokenFacts.encode({
    ...tokenDefaults,
    type: 'tokenIssued',
    id,
    accessor,
    policies: [responseWrappingPolicyName],
    displayName: '',
    meta: [],
    createdMs: now,
    expiresMs: now + ttlSeconds * 1_000,
    ttlSeconds,
    explicitMaxTtlSeconds: ttlSeconds,
    periodSeconds: 0,
    numUses: 1,
    isRenewable: false,
    path,
    parentId: '',
    parentAccessor: '',
    depth: 0,
    namespace,
  });
  const value = Buffer.from(JSON.stringify(reply));
  const stored = cubbyholeFacts.encode({ type: 'valueStored', tokenId: id, path: wrappedResponsePath, value });
  const facts: readonly FactRecord[] = [
    { mount: clusterMounts.token, factVersion, fact: issued },
    {
      mount: clusterMounts.token,
      factVersion,
      fact: tokenFacts.encode({ type: 'tokenDependentAdded', id, namespace }),
    },
    { mount: scope.mounts.cubbyhole, factVersion, fact: stored },
  ];
  await host.recordFacts({ facts, expects: [] }, options.deadline);
  const wrapped = { token: token.revealText(), accessor, ttlSeconds, createdMs: now, path };
  return { wrapped: reply.auth === undefined ? wrapped : { ...wrapped, wrappedAccessor: reply.auth.accessor } };
}

/** Wraps a non-empty reply if the request has a wrapping TTL. */
export async function wrapReplyIfRequested(
  host: Host,
  { request, admitted, deadline }: RequestContext,
  reply: Reply,
): Promise<Reply> {
  const ttlSeconds = parseWrapTtl(request);
  if (ttlSeconds === undefined && request.path === 'sys/wrapping/wrap')
    throw new LockstepError('invalid-input', 'endpoint requires response wrapping to be used: send X-Vault-Wrap-TTL');
  const isEmpty = reply.data === undefined && reply.auth === undefined;
  if (ttlSeconds === undefined || isEmpty || reply.wrapped !== undefined) return reply;
  return await wrapReply(host, {
    scope: admitted.scope,
    reply,
    path: request.path,
    ttlSeconds,
    now: admitted.call.now,
    deadline,
  });
}
