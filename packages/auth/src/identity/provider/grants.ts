// A grant is one authorization of a client by an entity. Its code and tokens contain its ID, and it stores their
// hashes.
import { createHmac, hash } from 'node:crypto';
import type { CredentialStore } from '@lockstep/contract/credential-store';
import type { Call, Decision } from '@lockstep/contract/engine';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { buildDeletion } from '@lockstep/contract/read-set';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import type { IdentityFact, OidcGrant } from '../facts.generated.ts';
import { grantPrefix, grantStorageKey } from './keys.ts';
import { findClient, readGrant } from './records.ts';

/** The prefixes let secret scanners recognize a credential. */
const prefixes = { code: 'lso_code_', access: 'lso_access_', refresh: 'lso_refresh_' } as const;
const grantIdLength = 16;
/** Length of each random part of a credential, which has 190 bits. */
const secretLength = 32;
const familyLength = prefixes.refresh.length + grantIdLength + secretLength;

export function generateGrantId(call: Pick<Call, 'random'>): string {
  return generateAlphanumeric(call.random, grantIdLength);
}

export function generateCredential(call: Pick<Call, 'random'>, kind: keyof typeof prefixes, grantId: string): string {
  return prefixes[kind] + grantId + generateAlphanumeric(call.random, secretLength);
}

/**
 * Returns the part of a refresh token that its successors keep.
 * Only a holder of one of them knows it, so it identifies a used token without a record for each.
 */
export function getFamily(refreshToken: string): string {
  return refreshToken.slice(0, familyLength);
}

export interface GrantTokens {
  readonly accessToken: string;
  readonly refreshToken: string;
}

/**
 * Derives the tokens that replace a used refresh token. A repeated refresh therefore gets the same ones, although the
 * state has only their hashes. Without the salt, which never leaves the cluster, a token reveals nothing about its
 * successors.
 */
export function deriveTokens({ id, salt }: Pick<OidcGrant, 'id' | 'salt'>, usedToken: string): GrantTokens {
  let counter = 0;
  const random = (): Buffer => createHmac('sha256', salt).update(`${counter++} ${usedToken}`).digest();
  return {
    accessToken: generateCredential({ random }, 'access', id),
    refreshToken: getFamily(usedToken) + generateAlphanumeric(random, secretLength),
  };
}

/**
 * Returns SHA-256 in base64url, which is also PKCE's S256. Comparing two results reveals nothing about their inputs.
 */
export function hashCredential(text: string): string {
  return hash('sha256', text, 'base64url');
}

/** Returns the valid grant that a credential names. The caller must compare the credential with the grant's hash. */
export function findGrantOf(call: Call, kind: keyof typeof prefixes, credential: string): OidcGrant | undefined {
  const id = credential.slice(prefixes[kind].length, prefixes[kind].length + grantIdLength);
  return credential.startsWith(prefixes[kind]) && /^\w+$/.test(id) ? findValidGrant(call, id) : undefined;
}

/**
 * A rollback ends every earlier grant, because it may have erased the use of a code or refresh token, or a revocation.
 */
function findValidGrant(call: Call, id: string): OidcGrant | undefined {
  const grant = readGrant(call.state, id);
  if (grant === undefined || grant.expiresMs <= call.now) return undefined;
  if (wasWrittenBeforeRollback(call, grantStorageKey(id))) return undefined;
  return findClient(call.state, grant.clientName)?.uid === grant.clientUid ? grant : undefined;
}

/** Lets the access inventory list the grants, and a containment revoke them. */
export const grantStore: CredentialStore<Decision<IdentityFact>> = {
  async *scan(call) {
    for await (const key of scanKeys(call.state, grantPrefix)) {
      const grant = findValidGrant(call, key.slice(grantPrefix.length));
      if (grant === undefined) continue;
      const { id, clientName: name, expiresMs, links } = grant;
      yield { kind: 'oidc-grant', key, id, path: `oidc/client/${name}`, name, expiresMs, links };
    }
  },
  revoke: async (_call, keys) =>
    buildDeletion(keys.map((key) => ({ type: 'oidcGrantRemoved', id: key.slice(grantPrefix.length) }))),
};

export const grantTimer: TimerRule = {
  prefix: grantPrefix,
  class: 'exempt',
  findDueMs: (state, id) => readGrant(state, id)?.expiresMs,
};

/** Deletes a grant, unless a request has just extended it. */
export function deleteExpiredGrant(call: Call, key: string): Decision<IdentityFact> {
  const id = key.slice(grantPrefix.length);
  if ((readGrant(call.state, id)?.expiresMs ?? 0) > call.now) return { reply: {} };
  return { facts: [{ type: 'oidcGrantRemoved', id }], reply: {} };
}
