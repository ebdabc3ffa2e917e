import { encodeCounter } from '@lockstep/contract/counter';
import type { FactApplyContext } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import type { AcmeFact } from './facts.ts';
import * as key from './keys.ts';
import { nonceLifetimeMs, orderRetentionMs } from './limits.ts';
import {
  type AcmeAccount,
  acmeAccountCodec,
  acmeAuthorizationCodec,
  acmeBindingCodec,
  acmeConfigCodec,
  type AcmeOrder,
  acmeOrderCodec,
} from '../facts.generated.ts';

const textEncoder = new TextEncoder();

export function applyAcmeFact(state: WritableState, fact: AcmeFact, at: FactApplyContext): undefined {
  switch (fact.type) {
    case 'acmeConfigured':
      assert(fact.config !== undefined, 'the ACME config must be present');
      return put(state, key.acmeConfigKey, acmeConfigCodec.encode(fact.config));
    case 'acmeBindingCreated':
      assert(fact.binding !== undefined, 'the binding must be present');
      return put(state, key.eabStorageKey(fact.id), acmeBindingCodec.encode(fact.binding));
    case 'acmeBindingDeleted':
      state.delete(key.eabStorageKey(fact.id));
      return undefined;
    case 'acmeAccountChanged':
      return putAccount(state, fact.id, fact.account);
    case 'acmeOrderChanged':
      return putOrder(state, fact.id, fact.order);
    case 'acmeAuthorizationChanged':
      assert(fact.authorization !== undefined, 'the authorization must be present');
      state.wake(key.authorizationStorageKey(fact.id), fact.nextAttemptMs === 0 ? undefined : fact.nextAttemptMs);
      return put(state, key.authorizationStorageKey(fact.id), acmeAuthorizationCodec.encode(fact.authorization));
    case 'acmeNonceConsumed':
      state.wake(key.nonceCleanupJobKey(fact.hour), getNonceCleanupMs(fact.hour, at.timeMs));
      return put(state, key.usedNonceStorageKey(fact.hour, fact.nonce), emptyValue);
    case 'acmeNoncesDeleted':
      for (const nonce of fact.nonces) state.delete(key.usedNonceStorageKey(fact.hour, nonce));
      return undefined;
    case 'acmeOrderDeleted':
      return deleteOrder(state, fact.id);
    case 'acmeAccountsDeleted':
      for (const id of fact.ids) deleteAccount(state, id);
      return undefined;
    default:
      fact satisfies never;
      return undefined;
  }
}

/** Returns a cluster time at which `hour` has ended. `hour` is in log time, which can be years ahead after a rewind. */
function getNonceCleanupMs(hour: number, usedMs: number): number {
  return Math.min((hour + 1) * 3600_000, usedMs + nonceLifetimeMs + 2 * 3600_000);
}

function put(state: WritableState, at: string, value: Uint8Array): undefined {
  state.put(at, value);
  return undefined;
}

function putAccount(state: WritableState, id: string, account: AcmeAccount | undefined): undefined {
  assert(account !== undefined, 'the account must be present');
  const before = state.get(key.accountStorageKey(id));
  const old = before === undefined ? undefined : acmeAccountCodec.decode(before);
  if (old !== undefined && old.thumbprint !== account.thumbprint)
    state.delete(key.jwkThumbprintIndexKey(old.thumbprint));
  // An external account binding can be used only once.
  if (account.binding !== '') state.delete(key.eabStorageKey(account.binding));
  state.put(key.jwkThumbprintIndexKey(account.thumbprint), textEncoder.encode(id));
  return put(state, key.accountStorageKey(id), acmeAccountCodec.encode(account));
}

function putOrder(state: WritableState, id: string, order: AcmeOrder | undefined): undefined {
  assert(order !== undefined, 'the order must be present');
  state.put(key.ordersByAccountIndexKey(order.accountId, id), emptyValue);
  if (order.serial !== '') state.put(key.certificateOwnerStorageKey(order.serial), textEncoder.encode(order.accountId));
  // Update the account's last-used time if the order is finalized. Only finalized orders have a nonzero `deleteAtMs`.
  if (order.deleteAtMs !== 0) state.put(key.accountLastUsedStorageKey(order.accountId), encodeCounter(order.createdMs));
  state.wake(key.orderKey(id), order.deleteAtMs === 0 ? order.expiresMs + orderRetentionMs : order.deleteAtMs);
  return put(state, key.orderKey(id), acmeOrderCodec.encode(order));
}

function deleteAccount(state: WritableState, id: string): void {
  const stored = state.get(key.accountStorageKey(id));
  if (stored !== undefined) state.delete(key.jwkThumbprintIndexKey(acmeAccountCodec.decode(stored).thumbprint));
  state.delete(key.accountStorageKey(id));
  state.delete(key.accountLastUsedStorageKey(id));
}

/**
 * Deletes an order and its authorizations. The link from the certificate to its account remains while the certificate
 * is stored.
 */
function deleteOrder(state: WritableState, id: string): undefined {
  const stored = state.get(key.orderKey(id));
  if (stored === undefined) return undefined;
  const { accountId, authorizationIds } = acmeOrderCodec.decode(stored);
  for (const authorization of authorizationIds) {
    state.wake(key.authorizationStorageKey(authorization), undefined);
    state.delete(key.authorizationStorageKey(authorization));
  }
  state.wake(key.orderKey(id), undefined);
  state.delete(key.ordersByAccountIndexKey(accountId, id));
  state.delete(key.orderKey(id));
  return undefined;
}
