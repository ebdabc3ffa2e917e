import { hash } from 'node:crypto';
import type { AuthReply, Call, Decision, LoginGrant } from '@lockstep/contract/engine';
import { parseStoredTokenSettings } from '@lockstep/contract/token-settings';
import { generateUuid } from '@lockstep/contract/uuid';
import type { IdentityFact, Pair, PendingLogin } from '../facts.generated.ts';
import type { MfaConstraint } from './constraints.ts';
import { pendingLoginPrefix } from './keys.ts';

/** Time allowed between the two phases of a login, as in Vault. */
export const pendingLoginTtlMs = 300_000;

/** Vault's warning for the first phase of a login. */
export const mfaRequiredWarning =
  'A login request was issued that is subject to MFA validation. Please make sure to validate the login by sending another request to mfa/validate endpoint.';

/** Suspends a login until `sys/mfa/validate`. Returns the fact that stores it, and the response in place of a token. */
export function suspendLogin(
  { now, random }: Pick<Call, 'now' | 'random'>,
  login: LoginGrant,
  origin: Pick<PendingLogin, 'entityId' | 'mountId' | 'path' | 'address' | 'deferred' | 'links'>,
  constraints: readonly MfaConstraint[],
): { readonly fact: IdentityFact; readonly auth: AuthReply } {
  const requestId = generateUuid(random);
  const { displayName, tokenSettings, payload, role = '' } = login;
  const metadata = Object.entries(login.metadata).map(([key, value]) => ({ key, value }));
  const pending = {
    ...origin,
    displayName,
    metadata,
    tokenSettings,
    payload,
    role,
    expiresMs: now + pendingLoginTtlMs,
  };
  return {
    fact: { type: 'pendingLoginStored', id: derivePendingLoginId(requestId), ...pending, isCompleted: false },
    auth: {
      clientToken: '',
      accessor: '',
      policies: [],
      metadata: {},
      leaseDurationSeconds: 0,
      isRenewable: false,
      isOrphan: false,
      tokenType: 'service',
      numUses: 0,
      mfaRequirement: {
        requestId,
        constraints: constraints.map(({ name, methods }) => ({
          name,
          methods: methods.map((method) => ({ id: method.id, name: method.name })),
        })),
      },
    },
  };
}

/** Rebuilds a suspended login. Its first phase has already checked the client's address. */
export function resumeLogin(pending: PendingLogin): LoginGrant {
  const { displayName, metadata, tokenSettings, payload, deferred, role, links } = pending;
  return {
    alias: deferred && { name: deferred.aliasName, metadata: toRecord(deferred.aliasMetadata) },
    groups: deferred?.groups ?? [],
    allowsAnyLoginAddress: true,
    displayName,
    metadata: toRecord(metadata),
    tokenSettings: parseStoredTokenSettings(tokenSettings),
    payload,
    role,
    provenance: links,
  };
}

function toRecord(pairs: readonly Pair[]): { readonly [key: string]: string } {
  return Object.fromEntries(pairs.map(({ key, value }) => [key, value]));
}

/**
 * Returns the ID that takes the place of the entity's in the pending logins of a user who has no entity yet. It is the
 * same for each login, so the limit on an entity's pending logins applies.
 */
export function derivePlaceholderEntityId(mountAccessor: string, aliasName: string): string {
  return hash('sha256', JSON.stringify([mountAccessor, aliasName]));
}

/** Returns the ID under which a login is stored. The request ID proves the first factor, so only its hash is stored. */
export function derivePendingLoginId(requestId: string): string {
  return hash('sha256', requestId);
}

/** Handles the timer that is set for a pending login's expiry. */
export function expirePendingLogin(storageKey: string): Decision<IdentityFact> {
  return { facts: [{ type: 'pendingLoginRemoved', id: storageKey.slice(pendingLoginPrefix.length) }], reply: {} };
}
