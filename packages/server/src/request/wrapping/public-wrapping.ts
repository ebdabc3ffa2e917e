// Anyone can obtain a wrapping token from a public route. Unless the response is a successful login, the result is a
// *public wrapping token*: it is short-lived, occupies one of a fixed number of slots, and is not authentication. It is
// stored in the root namespace, so that it counts against no tenant's quota. It needs no facts of its own, so the same
// rules hold at every fact version.
import { createHmac } from 'node:crypto';
import { type IssuedToken, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { isTokenAlive, type Token } from '@lockstep/auth/token/lookup';
import { readSalt } from '@lockstep/auth/token/token-id';
import type { Call, Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { type CubbyholeFact, cubbyholeFacts } from '@lockstep/engine-system/cubbyhole/facts.generated';
import { cubbyholePrefix, wrappedResponsePath } from '@lockstep/engine-system/cubbyhole/keys';
import { getNetworkPrefix } from '@lockstep/net/bounded-connections';
import { clusterMounts, rootNamespaceMounts } from '@lockstep/storage/mounts';
import type { FactRecord, TransactionExpectation } from '../../apply/transaction.ts';
import type { AdmittedRequest } from '../admitted-request.ts';
import type { StateReader } from '../runtime-interfaces.ts';
import { getTenantId, type Scope } from '../scope.ts';

/** Maximum public wrapping tokens in each of the two pools, which therefore hold at most 32 MiB each. */
const publicWrappingSlotsPerPool = 512;
/** Maximum public wrapping tokens of one client. One SHA-512 digest selects its slots, with two bytes for each. */
const publicWrappingSlotsPerClient = 32;

/** Marks the token. A token that a client creates has a display name that starts with `token`. */
const displayName = 'public-wrapping';
/** The slots are values in a cubbyhole that no token owns. Each holds the id of the last token that occupied it. */
const slotsOwner = 'public-wrapping';

export function isPublicWrappingToken(token: Token | undefined): boolean {
  return token?.displayName === displayName && token.loginMount === '';
}

/** The parts of a request on which its wrapping token depends. */
export type WrappedRequest = Pick<AdmittedRequest, 'call' | 'scope' | 'token'> & Pick<Call, 'caller'>;

/** Reports whether a request comes from a client that has proven nothing. */
export function isUnauthenticated({ token }: Pick<AdmittedRequest, 'token'>): boolean {
  return token === undefined || isPublicWrappingToken(token);
}

/** Returns the fields that mark a token as a public wrapping token for a response of `origin`. */
export function getPublicWrappingFields(
  origin: Scope,
  path: string,
): Pick<IssuedToken, 'displayName' | 'meta' | 'path'> {
  return { displayName, meta: [{ key: 'namespace_id', value: origin.id }], path: origin.path + path };
}

/**
 * Returns the namespace whose response a public wrapping token holds. The token's path starts with that namespace's.
 */
export function getPublicWrappingOrigin({ meta }: Token): NamespaceId {
  return NamespaceId(meta[0]?.value ?? rootNamespace);
}

/**
 * Returns the changes that put a new token into a free slot. They also delete the slot's previous token and response,
 * so the bound holds even if the removal of expired tokens is late.
 *
 * @throws {LockstepError} `rate-limited` if the client has no free slot.
 */
export function occupyPublicWrappingSlot(
  runtime: StateReader,
  admitted: WrappedRequest,
  { tokenId, reply }: { readonly tokenId: string; readonly reply: Reply },
): { readonly facts: readonly FactRecord[]; readonly expects: readonly TransactionExpectation[] } {
  const { factVersion } = admitted.call;
  const mount = rootNamespaceMounts.cubbyhole;
  const { path, previousId } = findFreePublicWrappingSlot(runtime, admitted, reply);
  const key = cubbyholePrefix(slotsOwner) + path;
  const toRecord = (fact: CubbyholeFact): FactRecord => ({ mount, factVersion, fact: cubbyholeFacts.encode(fact) });
  const revoked = tokenFacts.encode({ type: 'tokenRevoked', id: previousId, orphansChildren: false });
  const removal = [
    { mount: clusterMounts.token, factVersion, fact: revoked },
    toRecord({ type: 'valueDeleted', tokenId: previousId, path: wrappedResponsePath }),
  ];
  return {
    facts: [
      ...(previousId === '' ? [] : removal),
      toRecord({ type: 'valueStored', tokenId: slotsOwner, path, value: Buffer.from(tokenId) }),
    ],
    expects: [{ kind: 'unchanged', mount, key, version: runtime.state(mount).version(key) }],
  };
}

/**
 * Picks a free slot at random, so that concurrent requests rarely conflict.
 *
 * @throws {LockstepError} `rate-limited` if the client has none.
 */
export function findFreePublicWrappingSlot(
  runtime: StateReader,
  admitted: WrappedRequest,
  reply: Reply = {},
): { readonly path: string; readonly previousId: string } {
  const { now, random } = admitted.call;
  const reason = 'only the slot that is picked must stay free';
  const slots = ignoreConflicts(runtime.state(rootNamespaceMounts.cubbyhole), reason);
  const tokens = ignoreConflicts(runtime.state(clusterMounts.token), reason);
  const free = listClientSlots(runtime, admitted, reply)
    .map((path) => ({ path, previousId: Buffer.from(slots.get(cubbyholePrefix(slotsOwner) + path) ?? []).toString() }))
    .filter(({ previousId }) => !isTokenAlive(tokens, previousId, now));
  const slot = free[random(2).readUInt16BE() % free.length];
  if (slot === undefined)
    throw new LockstepError(
      'rate-limited',
      'too many wrapped responses of public paths await unwrapping; try again later, or omit X-Vault-Wrap-TTL',
    );
  return slot;
}

/**
 * Returns the slots that a client may occupy. Clients with a token or a first factor have a separate pool, which an
 * anonymous flood cannot fill. A tenant can create any number of tokens and users, so it is one client in that pool.
 */
function listClientSlots(runtime: StateReader, admitted: WrappedRequest, reply: Reply): readonly string[] {
  const { scope, token, call } = admitted;
  const isAnonymous = isUnauthenticated(admitted) && reply.auth === undefined;
  const tenant = getTenantId(scope);
  const network = getNetworkPrefix({ remoteAddress: call.from?.address });
  const identified = tenant === rootNamespace ? (token?.id ?? network) : tenant;
  const digest = createHmac('sha512', readSalt(runtime.state(clusterMounts.token)))
    .update(isAnonymous ? network : identified)
    .digest();
  return Array.from(
    { length: publicWrappingSlotsPerClient },
    (_, index) =>
      `${isAnonymous ? 'anonymous' : 'identified'}/${digest.readUInt16BE(2 * index) % publicWrappingSlotsPerPool}`,
  );
}
