import { tokenDefaults } from '@lockstep/auth/token/facts';
import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { generateAccessor, generateToken } from '@lockstep/auth/token/generate-token';
import { deriveTokenId, readSalt } from '@lockstep/auth/token/token-id';
import type { Reply, WrappingTerms } from '@lockstep/contract/engine';
import { encodeNamespaceId } from '@lockstep/contract/ids';
import { cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { wrappedResponsePath } from '@lockstep/engine-system/cubbyhole/keys';
import { responseWrappingPolicyName } from '@lockstep/policy/built-in';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord, TransactionExpectation } from '../apply/transaction.ts';
import type { AdmittedRequest } from './admit.ts';
import type { Host } from './host.ts';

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
  host: Host,
  { scope, call }: AdmittedRequest,
  reply: Reply,
  { path, ttlSeconds }: WrappingTerms,
): WrappingTokenFacts {
  const { now, random, factVersion } = call;
  const namespace = encodeNamespaceId(scope.id);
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
  const marked = tokenFacts.encode({ type: 'tokenDependentAdded', id, namespace });
  const value = Buffer.from(JSON.stringify(reply));
  const stored = cubbyholeFacts.encode({ type: 'valueStored', tokenId: id, path: wrappedResponsePath, value });
  const wrapped = { token: token.revealText(), accessor, ttlSeconds, createdMs: now, path };
  return {
    facts: [
      { mount: clusterMounts.token, factVersion, fact: issued },
      { mount: clusterMounts.token, factVersion, fact: marked },
      { mount: scope.mounts.cubbyhole, factVersion, fact: stored },
    ],
    expects: [],
    wrapped: reply.auth === undefined ? wrapped : { ...wrapped, wrappedAccessor: reply.auth.accessor },
  };
}
