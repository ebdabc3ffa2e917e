import type { WritableState } from '@lockstep/contract/state';
import {
  type IdentityFact,
  oidcAssignmentCodec,
  type OidcClient,
  oidcClientCodec,
  type OidcGrant,
  oidcGrantCodec,
  oidcIndexCodec,
  oidcProviderCodec,
  oidcScopeCodec,
} from '../facts.generated.ts';
import {
  clientIdIndexKey,
  grantIndexKey,
  grantStorageKey,
  type ResourceKind,
  resourceIndexKey,
  resourceStorageKey,
  subjectIndexKey,
  subjectStorageKey,
} from './keys.ts';
import { defaultProvider, findClient, isRedeemed, readGrant, readIndex } from './records.ts';

/** Maximum unredeemed codes of one entity for one client. A further one replaces the oldest. */
const codesPerEntityMax = 16;
/** Maximum redeemed grants of one entity for one client. A further one replaces the least recently refreshed. */
const grantsPerEntityMax = 64;

type ProviderFact = Extract<
  IdentityFact,
  {
    readonly type: `oidc${'Provider' | 'Client' | 'Scope' | 'Assignment' | 'Resource' | 'Grant' | 'IdTokens' | 'Subject'}${string}`;
  }
>;

export function applyProviderFact(state: WritableState, fact: ProviderFact): undefined {
  switch (fact.type) {
    case 'oidcProviderStored':
      return storeResource(state, 'provider', fact.name, oidcProviderCodec.encode(fact));
    case 'oidcClientStored':
      return storeClient(state, fact);
    case 'oidcScopeStored':
      return storeResource(state, 'scope', fact.name, oidcScopeCodec.encode(fact));
    case 'oidcAssignmentStored':
      return storeResource(state, 'assignment', fact.name, oidcAssignmentCodec.encode(fact));
    case 'oidcResourceDeleted':
      return deleteResource(state, fact.kind, fact.name);
    case 'oidcGrantStored':
      return storeGrant(state, fact);
    case 'oidcGrantRemoved':
      return removeGrant(state, fact.id);
    case 'oidcSubjectImported':
      removeSubject(state, fact.entityId);
      state.put(subjectIndexKey(fact.subject), Buffer.from(fact.entityId));
      state.put(subjectStorageKey(fact.entityId), Buffer.from(fact.subject));
      return undefined;
    default:
      return fact satisfies never;
  }
}

/** Deletes an entity's imported `sub` claim, if it has one. */
export function removeSubject(state: WritableState, entityId: string): void {
  const subject = state.get(subjectStorageKey(entityId));
  if (subject === undefined) return;
  state.delete(subjectIndexKey(Buffer.from(subject).toString()));
  state.delete(subjectStorageKey(entityId));
}

function storeResource(state: WritableState, kind: ResourceKind, name: string, value: Uint8Array): undefined {
  const names = readIndex(state, resourceIndexKey(kind));
  if (!names.includes(name)) writeIndex(state, resourceIndexKey(kind), [...names, name].sort());
  state.put(resourceStorageKey(kind, name), value);
}

function storeClient(state: WritableState, client: OidcClient): undefined {
  storeResource(state, 'client', client.name, oidcClientCodec.encode(client));
  state.put(clientIdIndexKey(client.clientId), Buffer.from(client.name));
  // The default provider can now issue tokens.
  if (state.get(resourceStorageKey('provider', defaultProvider.name)) === undefined)
    storeResource(state, 'provider', defaultProvider.name, oidcProviderCodec.encode(defaultProvider));
}

function deleteResource(state: WritableState, kind: string, name: string): undefined {
  const client = kind === 'client' ? findClient(state, name) : undefined;
  if (client !== undefined) state.delete(clientIdIndexKey(client.clientId));
  state.delete(resourceStorageKey(kind, name));
  removeFromIndex(state, resourceIndexKey(kind), name);
}

function storeGrant(state: WritableState, grant: OidcGrant): undefined {
  removeGrant(state, grant.id);
  // Codes have their own limit, so that a page that starts many logins cannot end the user's sessions.
  const indexKey = grantIndexKey(grant, isRedeemed(grant));
  const others = readIndex(state, indexKey);
  if (others.length >= (isRedeemed(grant) ? grantsPerEntityMax : codesPerEntityMax))
    removeGrant(state, others[0] ?? '');
  writeIndex(state, indexKey, [...readIndex(state, indexKey), grant.id]);
  state.put(grantStorageKey(grant.id), oidcGrantCodec.encode(grant));
  state.wake(grantStorageKey(grant.id), grant.expiresMs);
}

function removeGrant(state: WritableState, id: string): undefined {
  const grant = readGrant(state, id);
  if (grant === undefined) return;
  state.delete(grantStorageKey(id));
  state.wake(grantStorageKey(id), undefined);
  removeFromIndex(state, grantIndexKey(grant, isRedeemed(grant)), id);
}

function removeFromIndex(state: WritableState, key: string, entry: string): void {
  const remaining = readIndex(state, key).filter((other) => other !== entry);
  writeIndex(state, key, remaining);
}

function writeIndex(state: WritableState, key: string, entries: readonly string[]): void {
  if (entries.length === 0) state.delete(key);
  else state.put(key, oidcIndexCodec.encode({ entries }));
}
