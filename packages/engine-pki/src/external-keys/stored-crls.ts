// Decides which CRLs a mount stores, and how long they are valid.
import type { ReadableState } from '@lockstep/contract/state';
import { decodeCrlConfig } from '../apply.ts';
import { loadIssuers } from '../issuers/issuer-chains.ts';
import { hasExternalKey, type ResolvedIssuer } from '../issuers/load-issuer.ts';
import { crlConfigKey } from '../keys.ts';
import { crlTimeGranularitySeconds } from '../limits.ts';
import { getShardUrls } from '../revocation/crl-content.ts';
import { loadDelegations } from '../rotation/delegations.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { type CrlScope, crlScopes } from './records.ts';

/** Longest interval between two signatures of a stored CRL. Each signature also shows that the external key works. */
const crlRefreshIntervalMsMax = 24 * 3600_000;

export interface StoredCrlId {
  readonly found: ResolvedIssuer;
  readonly scope: CrlScope;
}

/** Lists the CRLs of the unexpired issuers that have an external key, newest issuer first. */
export async function listStoredCrls(state: ReadableState, nowMs: number): Promise<readonly StoredCrlId[]> {
  return (await loadIssuers(state))
    .filter(({ issuer }) => issuer.certificate.notAfterMs > nowMs && !issuer.record.mayNotSignCrls)
    .filter(({ issuer }) => hasExternalKey(state, issuer))
    .toSorted((a, b) => b.issuer.certificate.notBeforeMs - a.issuer.certificate.notBeforeMs)
    .flatMap((found) => {
      const isSharded = getShardUrls(state, found, 0).length > 0;
      return crlScopes.filter((scope) => isSharded || typeof scope !== 'number').map((scope) => ({ found, scope }));
    });
}

export interface CrlSchedule {
  readonly lifetimeSeconds: number;
  /** The age at which a CRL is signed again. */
  readonly refreshMs: number;
}

/**
 * Unless an operator has set `expiry`, a CRL lasts as long as a child does after a missed rotation: half of the child's
 * lifetime. It is signed again after an eighth of its own lifetime or a child's, so an outage is noticed early.
 */
export async function getCrlSchedule(state: ReadableState): Promise<CrlSchedule> {
  const config = decodeCrlConfig(state.get(crlConfigKey));
  const childSeconds = (await loadDelegations(state)).map(({ delegation }) => delegation.max_ttl);
  const isExplicit = (getCrlSettings(config).texts?.expiry ?? '') !== '';
  const lifetimeSeconds = Math.max(
    config.expirySeconds,
    ...(isExplicit ? [] : childSeconds.map((s) => Math.ceil(s / 2))),
  );
  const refreshSeconds = Math.max(
    Math.floor(Math.min(lifetimeSeconds, ...childSeconds) / 8),
    crlTimeGranularitySeconds,
  );
  return { lifetimeSeconds, refreshMs: Math.min(refreshSeconds * 1000, crlRefreshIntervalMsMax) };
}
