import type { JsonObject } from '@lockstep/contract/json';
import type { WritableState } from '@lockstep/contract/state';
import { retainedPeriods } from '@lockstep/otp/limits';
import {
  type IdentityFact,
  type MfaConfig,
  mfaConfigCodec,
  type MfaSecret,
  mfaSecretsCodec,
  type PendingLogin,
  pendingLoginCodec,
  pendingLoginIdsCodec,
} from '../facts.generated.ts';
import {
  mfaConfigStorageKey,
  mfaSecretsStorageKey,
  pendingLoginIdsStorageKey,
  pendingLoginStorageKey,
} from './keys.ts';
import { readMfaConfig, readMfaSecrets, readPendingLogin, readPendingLoginIds } from './records.ts';

/**
 * Maximum pending logins per entity. A further login replaces the oldest. Apply depends on this value, so changing it
 * needs a new fact version.
 */
export const pendingLoginsPerEntityMax = 16;

type MfaFact = Extract<IdentityFact, { readonly type: `mfa${string}` | `pendingLogin${string}` }>;
type SecretReference = Pick<MfaSecret, 'entityId' | 'methodId'>;

export function applyMfaFact(state: WritableState, fact: MfaFact): JsonObject | undefined {
  switch (fact.type) {
    case 'mfaMethodStored':
      return updateConfig(state, ({ methods }) => ({ methods: [...omitId(methods, fact.id), fact] }));
    case 'mfaMethodRemoved':
      return updateConfig(state, ({ methods }) => ({ methods: omitId(methods, fact.id) }));
    case 'mfaEnforcementStored':
      return updateConfig(state, ({ enforcements }) => ({ enforcements: [...omitId(enforcements, fact.id), fact] }));
    case 'mfaEnforcementRemoved':
      return updateConfig(state, ({ enforcements }) => ({ enforcements: omitId(enforcements, fact.id) }));
    case 'mfaSecretStored':
      return updateSecret(state, fact, () => fact);
    case 'mfaSecretRemoved':
      return updateSecret(state, fact, () => undefined);
    case 'mfaCodeUsed':
      return updateSecret(state, fact, (secret) => secret && markCodeUsed(secret, fact.counter));
    case 'mfaCodeRejected': {
      const { failureCount, lockedUntilMs } = fact;
      return updateSecret(state, fact, (secret) => secret && { ...secret, failureCount, lockedUntilMs });
    }
    case 'pendingLoginStored':
      storePendingLogin(state, fact);
      // A retry with the same idempotency key replaces this login.
      return { pendingLoginId: fact.id };
    case 'pendingLoginCompleted':
      return completePendingLogin(state, fact.id);
    case 'pendingLoginRemoved':
      return removePendingLogin(state, fact.id);
    default:
      return fact satisfies never;
  }
}

function omitId<T extends { readonly id: string }>(items: readonly T[], id: string): readonly T[] {
  return items.filter((item) => item.id !== id);
}

function updateConfig(state: WritableState, change: (before: MfaConfig) => Partial<MfaConfig>): undefined {
  const before = readMfaConfig(state);
  state.put(mfaConfigStorageKey, mfaConfigCodec.encode({ ...before, ...change(before) }));
}

function updateSecret(
  state: WritableState,
  { entityId, methodId }: SecretReference,
  change: (before: MfaSecret | undefined) => MfaSecret | undefined,
): undefined {
  const before = readMfaSecrets(state, entityId);
  const changed = change(before.find((secret) => secret.methodId === methodId));
  const secrets = [...before.filter((secret) => secret.methodId !== methodId), ...(changed ? [changed] : [])];
  if (secrets.length === 0) state.delete(mfaSecretsStorageKey(entityId));
  else state.put(mfaSecretsStorageKey(entityId), mfaSecretsCodec.encode({ secrets }));
}

function markCodeUsed(secret: MfaSecret, counter: number): MfaSecret {
  const recent = secret.usedCounters.filter((used) => used > counter - retainedPeriods);
  return { ...secret, usedCounters: [...recent, counter], failureCount: 0, lockedUntilMs: 0 };
}

function storePendingLogin(state: WritableState, login: PendingLogin): void {
  const before = readPendingLoginIds(state, login.entityId);
  if (before.length >= pendingLoginsPerEntityMax) removePendingLogin(state, before[0] ?? '');
  state.put(pendingLoginStorageKey(login.id), pendingLoginCodec.encode(login));
  state.wake(pendingLoginStorageKey(login.id), login.expiresMs);
  writePendingLoginIds(state, login.entityId, [...readPendingLoginIds(state, login.entityId), login.id]);
}

function completePendingLogin(state: WritableState, id: string): undefined {
  const login = readPendingLogin(state, id);
  if (login !== undefined)
    state.put(pendingLoginStorageKey(id), pendingLoginCodec.encode({ ...login, isCompleted: true }));
}

function removePendingLogin(state: WritableState, id: string): undefined {
  const login = readPendingLogin(state, id);
  if (login === undefined) return;
  state.delete(pendingLoginStorageKey(id));
  state.wake(pendingLoginStorageKey(id), undefined);
  const remaining = readPendingLoginIds(state, login.entityId).filter((other) => other !== id);
  writePendingLoginIds(state, login.entityId, remaining);
}

function writePendingLoginIds(state: WritableState, entityId: string, ids: readonly string[]): void {
  if (ids.length === 0) state.delete(pendingLoginIdsStorageKey(entityId));
  else state.put(pendingLoginIdsStorageKey(entityId), pendingLoginIdsCodec.encode({ ids }));
}
