// Builds the signed part of a CRL (RFC 5280 §5.1.2).
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ReadableState } from '@lockstep/contract/state';
import type { CrlContent } from '@lockstep/x509/crl';
import {
  buildCrlNumberExtension,
  buildDeltaCrlIndicator,
  buildIssuingDistributionPoint,
} from '@lockstep/x509/extensions';
import type { CrlConfig } from '../facts.generated.ts';
import { type ParsedIssuer, type ResolvedIssuer, resolveIssuerUrls } from '../issuers/load-issuer.ts';
import { crlEntriesMax, crlShardCount } from '../limits.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { type CrlVersion, encodeCrlNumber } from './crl-version.ts';
import type { CrlEntryCache } from './revoked-entries.ts';

export interface CrlParams {
  readonly sources: readonly CrlEntryCache[];
  readonly config: CrlConfig;
  readonly base: CrlVersion;
  /** Version of the delta CRL; undefined for a complete CRL. */
  readonly delta: CrlVersion | undefined;
  /** Distribution point URLs of the CRL shard; empty for an unsharded CRL. */
  readonly distributionPoints: readonly string[];
  readonly resetMs: number;
  /** A limit on the number of entries that `max_crl_entries` cannot raise. */
  readonly fixedEntriesMax?: number;
}

/** A revoked certificate stays listed for one CRL lifetime after it expires by the stable time (RFC 5280 §3.3). */
export function buildCrlContent(
  { now, cluster }: Call,
  issuer: ParsedIssuer,
  { sources, config, base, delta, distributionPoints, resetMs, fixedEntriesMax = Infinity }: CrlParams,
): CrlContent {
  const version = delta ?? base;
  const gapSeconds = Math.max(0, Math.floor((now - cluster.time().stableMs) / 1000));
  const notAfterSecondsMin = version.atSeconds - gapSeconds - config.expirySeconds;
  const listed = sources.map((entries, at) => {
    const after = delta === undefined ? 0 : (base.lastOrdinals[at] ?? 0);
    return entries.slice({ after, lastOrdinal: version.lastOrdinals[at] ?? 0, notAfterSecondsMin });
  });
  const { isDisabled, entriesMax = 0 } = getCrlSettings(config);
  const included = isDisabled ? [] : listed;
  const count = included.reduce((sum, part) => sum + part.count, 0);
  if (count > fixedEntriesMax)
    throw new LockstepError(
      'failed-precondition',
      `revocation list size (${count}) exceeds the maximum for an external key (${fixedEntriesMax}): see {{crl_shard}} in config/urls`,
    );
  if (count > (entriesMax || crlEntriesMax))
    throw new LockstepError(
      'failed-precondition',
      `revocation list size (${count}) exceeds configured maximum (${entriesMax || crlEntriesMax}): raise max_crl_entries in config/crl, or see {{crl_shard}} in config/urls`,
    );
  const thisUpdate = Math.max(
    version.atSeconds,
    ...listed.map((part) => part.lastRevokedAtSeconds),
    Math.floor(config.changedAtMs / 1000),
    issuer.certificate.notBeforeMs / 1000,
  );
  for (const entries of sources) entries.compactExpired(notAfterSecondsMin);
  return {
    issuer: issuer.certificate.subject,
    thisUpdateMs: thisUpdate * 1000,
    nextUpdateMs: (thisUpdate + config.expirySeconds) * 1000,
    entries: Buffer.concat(included.map((part) => part.der)),
    extensions: [
      issuer.authorityKeyId,
      buildCrlNumberExtension(encodeCrlNumber(version, resetMs)),
      ...(delta === undefined ? [] : [buildDeltaCrlIndicator(encodeCrlNumber(base, resetMs))]),
      ...(distributionPoints.length === 0 ? [] : [buildIssuingDistributionPoint(distributionPoints)]),
    ],
  };
}

/**
 * Returns the distribution point URLs of one CRL shard, or none if the CRL is not sharded.
 * The shard's CRL embeds these URLs, so an attacker cannot substitute another shard's CRL.
 */
export function getShardUrls(state: ReadableState, found: ResolvedIssuer, shard: number): readonly string[] {
  const distributionPoints = resolveIssuerUrls(state, found, shard).crlDistributionPoints;
  const others = new Set(resolveIssuerUrls(state, found, (shard + 1) % crlShardCount).crlDistributionPoints);
  return distributionPoints.filter((url) => !others.has(url));
}

export function requireShardUrls(state: ReadableState, found: ResolvedIssuer, shard: number): readonly string[] {
  const shardUrls = getShardUrls(state, found, shard);
  if (shardUrls.length > 0) return shardUrls;
  throw new LockstepError(
    'failed-precondition',
    `the CRL of issuer ${found.id} is not sharded: no crl_distribution_points with {{crl_shard}} are set for it`,
  );
}
