import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { JsonObject } from '@lockstep/contract/json';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { NamespaceId, decodeNamespaceId } from '@lockstep/contract/ids';
import {
  type TokenCounted,
  type OriginKept,
  type TokenFact,
  tokenRoleCodec,
  type TokenDependentAdded,
  type DependentsQueued,
} from './facts.generated.ts';
import {
  accessorIndexKey,
  childCountKey,
  childTokensPrefix,
  countedTokenKey,
  loginCountKey,
  expiryIndexKey,
  revokedTokenCleanupStorageKey,
  tokenHasDependentsStorageKey,
  tokensByAuthMountPrefix,
  tokenRoleStorageKey,
  saltStorageKey,
  tokenStorageKey,
  tokenUseCountStorageKey,
  dependentNamespacesPrefix,
  tokensWithDependentsPrefix,
  changedSourcesPrefix,
} from './keys.ts';
import {
  decodeTokenRecord,
  encodeTokenRecord,
  buildTokenTombstone,
  shiftTokenBack,
  type TokenRecord,
} from './token-record.ts';
import { readTotalRewoundMs } from '@lockstep/contract/cluster-time';
import type { FactApplyContext } from '@lockstep/contract/engine';
import { applyContainmentFact } from './containment/apply.ts';
import { applyRetirementFact, removeRetiredContainment } from './containment/retirements.ts';
import { sourcesFactVersion } from '@lockstep/contract/login-source';

/**
 * Applies a token fact. Returns the ID and accessor of a newly issued token. If the client retries the request, they
 * identify the token to replace.
 */
export function applyTokenFact(state: WritableState, fact: TokenFact, at: FactApplyContext): JsonObject | undefined {
  switch (fact.type) {
    case 'tokenSaltGenerated':
      // Never replace the salt: that would invalidate every token.
      if (state.get(saltStorageKey) === undefined) state.put(saltStorageKey, fact.salt);
      return undefined;
    case 'tokenIssued':
      return issue(state, shiftTokenBack({ ...fact, renewedMs: 0, isReleased: false }, -readTotalRewoundMs(state)));
    case 'tokenRenewed':
      return renew(state, fact);
    case 'tokenRevoked':
      return revoke(state, fact);
    case 'tokenCounted':
      return countLogin(state, fact);
    case 'tokenUsed':
      return consumeUse(state, fact.id);
    case 'tokenDependentAdded':
      return addDependent(state, fact);
    case 'dependentsQueued':
      return queueDependents(state, fact);
    case 'dependentsCleanedUp':
      for (const id of fact.ids) state.delete(revokedTokenCleanupStorageKey(id));
      return undefined;
    case 'roleStored':
      state.put(tokenRoleStorageKey(decodeNamespaceId(fact.namespace), fact.name), tokenRoleCodec.encode(fact));
      return markChangedRole(state, fact, at);
    case 'roleRemoved':
      state.delete(tokenRoleStorageKey(decodeNamespaceId(fact.namespace), fact.name));
      return markChangedRole(state, fact, at);
    case 'containmentStarted':
      removeRetiredContainment(state, fact);
      return applyContainmentFact(state, fact, at);
    case 'containmentReleased':
    case 'containmentScanned':
    case 'containmentArchived':
    case 'containmentPurged':
      return applyContainmentFact(state, fact, at);
    case 'principalRetired':
    case 'retirementsScanned':
    case 'retirementsExpired':
    case 'retirementsRestored':
      return applyRetirementFact(state, fact, at);
    case 'originKept':
      return keepOrigin(state, fact);
    case 'sourcesScanned':
      state.delete(changedSourcesPrefix + fact.namespace);
      return undefined;
    case 'accessRequestIndexed':
      for (const key of fact.removed) state.delete(key);
      for (const key of fact.added) state.put(key, emptyValue);
      return undefined;
    default:
      return fact satisfies never;
  }
}

/** Has the leader revoke the tokens and leases that the role no longer grants. */
function markChangedRole(state: WritableState, role: { readonly namespace: string }, at: FactApplyContext): undefined {
  if (at.factVersion >= sourcesFactVersion)
    state.put(changedSourcesPrefix + decodeNamespaceId(role.namespace), emptyValue);
}

function addDependent(state: WritableState, { id, namespace }: TokenDependentAdded): undefined {
  if (readUnrevokedRecord(state, id) === undefined) return;
  state.put(tokenHasDependentsStorageKey(id), emptyValue);
  if (namespace === '') return;
  state.put(dependentNamespacesPrefix(id) + namespace, emptyValue);
  state.put(tokensWithDependentsPrefix(NamespaceId(namespace)) + id, emptyValue);
}

function queueDependents(state: WritableState, { id, namespaces }: DependentsQueued): undefined {
  for (const namespace of namespaces) {
    state.delete(dependentNamespacesPrefix(id) + namespace);
    state.delete(tokensWithDependentsPrefix(NamespaceId(namespace)) + id);
    state.put(revokedTokenCleanupStorageKey(`${namespace}.${id}`), emptyValue);
  }
}

function issue(state: WritableState, record: TokenRecord): JsonObject {
  // The index keys of a token exist only with its record.
  const putIndexKey = state.get(tokenStorageKey(record.id)) === undefined ? state.putNew : state.put;
  state.put(tokenStorageKey(record.id), encodeTokenRecord(record));
  putIndexKey(accessorIndexKey(decodeNamespaceId(record.namespace), record.accessor), Buffer.from(record.id));
  if (record.expiresMs > 0) putIndexKey(expiryIndexKey(record.expiresMs, record.id), emptyValue);
  index(state, record, putIndexKey);
  countChild(state, record);
  return { issuedTokenId: record.id, accessor: record.accessor };
}

function index(
  state: WritableState,
  { id, parentId, loginMount }: TokenRecord,
  putIndexKey: WritableState['put'],
): void {
  if (loginMount !== '') putIndexKey(tokensByAuthMountPrefix(loginMount) + id, emptyValue);
  if (parentId === '') return;
  // An operator can choose the same ID for another child, so this key need not be new.
  state.put(childTokensPrefix(parentId) + id, emptyValue);
  state.put(tokenHasDependentsStorageKey(parentId), emptyValue);
}

function countChild(state: WritableState, { parentId, parentAccessor }: TokenRecord): void {
  if (parentId === '') return;
  const key = childCountKey(parentAccessor);
  state.put(key, encodeCounter(readCounter(state.get(key)) + 1));
}

/** Deletes the parent's tombstone together with its last child. */
function uncountChild(state: WritableState, { parentId, parentAccessor }: TokenRecord): void {
  if (parentId === '') return;
  const key = childCountKey(parentAccessor);
  const count = readCounter(state.get(key));
  if (count > 1) state.put(key, encodeCounter(count - 1));
  if (count !== 1) return;
  state.delete(key);
  const parent = readRecord(state, parentId);
  if (parent?.isReleased === true && parent.accessor === parentAccessor) state.delete(tokenStorageKey(parentId));
}

function countLogin(state: WritableState, { id, loginMount, role }: TokenCounted): undefined {
  const key = loginCountKey(loginMount, role);
  state.put(countedTokenKey(id), Buffer.from(key));
  state.put(key, encodeCounter(readCounter(state.get(key)) + 1));
}

function uncountLogin(state: WritableState, id: string): void {
  const stored = state.get(countedTokenKey(id));
  if (stored === undefined) return;
  state.delete(countedTokenKey(id));
  const key = Buffer.from(stored).toString();
  const count = readCounter(state.get(key));
  if (count > 1) state.put(key, encodeCounter(count - 1));
  else state.delete(key);
}

function renew(
  state: WritableState,
  renewed: { readonly id: string; readonly expiresMs: number; readonly renewedMs: number },
): undefined {
  const record = readUnrevokedRecord(state, renewed.id);
  if (record === undefined) return;
  if (record.expiresMs > 0) state.delete(expiryIndexKey(record.expiresMs, record.id));
  const { expiresMs, renewedMs } = shiftTokenBack({ ...record, ...renewed }, -readTotalRewoundMs(state));
  state.put(expiryIndexKey(expiresMs, record.id), emptyValue);
  state.put(tokenStorageKey(record.id), encodeTokenRecord({ ...record, expiresMs, renewedMs }));
}

function revoke(state: WritableState, revoked: { readonly id: string; readonly orphansChildren: boolean }): undefined {
  const record = readUnrevokedRecord(state, revoked.id);
  if (record === undefined) return;
  state.delete(accessorIndexKey(decodeNamespaceId(record.namespace), record.accessor));
  state.delete(tokenUseCountStorageKey(record.id));
  if (record.expiresMs > 0) state.delete(expiryIndexKey(record.expiresMs, record.id));
  if (record.loginMount !== '') uncountLogin(state, record.id);
  unindex(state, record, revoked);
  uncountChild(state, record);
  // `revoke-orphan` must keep the token's descendants valid, but deleting the token's record would invalidate them.
  // A tombstone replaces the record until the last child is revoked. As in Vault, batch children end with their parent.
  if (revoked.orphansChildren && state.get(childCountKey(record.accessor)) !== undefined)
    state.put(tokenStorageKey(record.id), encodeTokenRecord(buildTokenTombstone(record)));
  else state.delete(tokenStorageKey(record.id));
}

function keepOrigin(state: WritableState, { id, origin }: OriginKept): undefined {
  const tombstone = readRecord(state, id);
  if (tombstone?.isReleased !== true) return;
  state.put(tokenStorageKey(id), encodeTokenRecord({ ...tombstone, loginPayload: origin }));
}

function unindex(
  state: WritableState,
  { id, parentId, loginMount }: TokenRecord,
  { orphansChildren: releasesChildren }: { readonly orphansChildren: boolean },
): void {
  if (loginMount !== '') state.delete(tokensByAuthMountPrefix(loginMount) + id);
  if (parentId !== '') state.delete(childTokensPrefix(parentId) + id);
  if (state.get(tokenHasDependentsStorageKey(id)) === undefined) return;
  state.delete(tokenHasDependentsStorageKey(id));
  state.put(revokedTokenCleanupStorageKey(id), releasesChildren ? Buffer.from('releasesChildren') : emptyValue);
}

function consumeUse(state: WritableState, id: string): undefined {
  // Skip the use counter if the token is gone, for example because this request revoked it.
  if (readUnrevokedRecord(state, id) === undefined) return;
  const key = tokenUseCountStorageKey(id);
  // Increment the use counter. Keep the token and its counter even after the last use, because a missing counter would
  // be read as "never used".
  state.put(key, encodeCounter(readCounter(state.get(key)) + 1));
}

function readRecord(state: WritableState, id: string): TokenRecord | undefined {
  const stored = state.get(tokenStorageKey(id));
  return stored === undefined ? undefined : decodeTokenRecord(stored);
}

function readUnrevokedRecord(state: WritableState, id: string): TokenRecord | undefined {
  const record = readRecord(state, id);
  return record?.isReleased === true ? undefined : record;
}
