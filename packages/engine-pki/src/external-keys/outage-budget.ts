// The outage budget: how long a mount and its children keep working if its external keys stop signing now.
import type { Call } from '@lockstep/contract/engine';
import type { EngineGauge } from '@lockstep/contract/engine-gauge';
import type { JsonObject } from '@lockstep/contract/json';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import { getAcmeConfig } from '../acme/acme-config.ts';
import { decodeCrlConfig } from '../apply.ts';
import { childCertifiedCodec } from '../facts.generated.ts';
import { formatIsoTime } from '../iso-time.ts';
import { findIssuer, hasExternalKey, type ResolvedIssuer, resolveIssuerUrls } from '../issuers/load-issuer.ts';
import { celRolePrefix, childCaPrefix, crlConfigKey, rolePrefix } from '../keys.ts';
import { delegationsPerMountMax } from '../limits.ts';
import { getShardUrls } from '../revocation/crl-content.ts';
import { getCrlSettings } from '../settings/crl-config.ts';
import { readCrlSigning, readSignedCrl } from './records.ts';
import { listStoredCrls } from './stored-crls.ts';

/** Something that stops working in an outage. Times are in milliseconds since the Unix epoch. */
export interface OutageLimit {
  readonly kind: 'crl' | 'intermediate' | 'requests';
  /** What happens at `endMs`, as a clause. */
  readonly event: string;
  readonly endMs: number;
  /** The time from which the budget is low. Without an outage, a renewal precedes it. */
  readonly lowMs: number;
}

/**
 * Lists the limits of a mount that has external keys, earliest first.
 *
 * @param failingSinceMs - The start of the outage, or 0. A child whose CA expired before it does not depend on the
 *   mount.
 */
export async function listOutageLimits(
  state: ReadableState,
  nowMs: number,
  failingSinceMs: number,
): Promise<readonly OutageLimit[]> {
  const crls = (await listStoredCrls(state, nowMs)).flatMap(({ found, scope }): readonly OutageLimit[] => {
    const { signedAtMs, nextUpdateMs: endMs } = readSignedCrl(state, found.id, scope) ?? {
      signedAtMs: 0,
      nextUpdateMs: 0,
    };
    // Verifiers of a sharded CRL do not need the complete one.
    if (endMs === 0 && failingSinceMs > 0 && (typeof scope === 'number' || getShardUrls(state, found, 0).length === 0))
      return [{ kind: 'crl', event: `the CRL of issuer ${found.id} is missing`, endMs: nowMs, lowMs: nowMs }];
    if (endMs === 0 || endMs >= found.issuer.certificate.notAfterMs) return [];
    return [{ kind: 'crl', event: `the CRL of issuer ${found.id} expires`, endMs, lowMs: (signedAtMs + endMs) / 2 }];
  });
  const current = findIssuer(state, 'default');
  const others =
    current !== undefined && hasExternalKey(state, current.issuer)
      ? [
          ...(await listRequestLimits(state, current, nowMs)),
          ...(await listChildLimits(state, failingSinceMs || nowMs)),
        ]
      : [];
  return [...crls, ...others].toSorted((a, b) => a.endMs - b.endMs);
}

/** A child renews its CA at half of its lifetime, and issues until it expires. */
async function listChildLimits(state: ReadableState, sinceMs: number): Promise<readonly OutageLimit[]> {
  const keys = await state.keys({ prefix: childCaPrefix, limit: delegationsPerMountMax });
  return keys
    .map((key) => state.get(key))
    .filter((stored) => stored !== undefined)
    .map((stored) => childCertifiedCodec.decode(stored))
    .filter(({ endMs }) => endMs > sinceMs)
    .map(({ name, startMs, endMs }) => ({
      kind: 'intermediate',
      event: `the CA of the delegation "${name}" expires`,
      endMs,
      lowMs: endMs - (endMs - startMs) / 4,
    }));
}

/** Requests that the external key signs itself fail at once. */
async function listRequestLimits(
  state: ReadableState,
  current: ResolvedIssuer,
  nowMs: number,
): Promise<readonly OutageLimit[]> {
  const roles = await Promise.all([rolePrefix, celRolePrefix].map((prefix) => state.keys({ prefix, limit: 1 })));
  const hasOcsp =
    !getCrlSettings(decodeCrlConfig(state.get(crlConfigKey))).isOcspDisabled &&
    resolveIssuerUrls(state, current, 0).ocspServers.length > 0;
  return [
    ...(roles.flat().length > 0 ? ["the mount's roles stop issuing"] : []),
    ...(getAcmeConfig(state).isEnabled ? ["the mount's ACME server stops issuing"] : []),
    ...(hasOcsp ? ['the OCSP responder in config/urls stops signing'] : []),
  ].map((event) => ({ kind: 'requests', event, endMs: nowMs, lowMs: nowMs }));
}

const toSeconds = ({ endMs }: OutageLimit, nowMs: number): number => Math.max(0, Math.floor((endMs - nowMs) / 1000));

/** Returns the fields of `rotation` that concern external keys. A mount without such keys has none. */
export async function describeOutageBudget({ state: tracked, now }: Call): Promise<JsonObject> {
  const state = ignoreConflicts(tracked, 'the budget appears only in the response');
  const signing = readCrlSigning(state);
  if (signing === undefined) return {};
  const [first] = await listOutageLimits(state, now, signing.failingSinceMs);
  return {
    external_key_problem: signing.problem,
    ...(first && {
      outage_budget: toSeconds(first, now),
      outage_budget_end: formatIsoTime(first.endMs),
      outage_budget_limit: first.event,
    }),
  };
}

export const outageBudgetGauge: EngineGauge = {
  name: 'lockstep_pki_outage_budget_seconds',
  help: 'Shortest time for which the PKI mounts of the root namespace can work without their HSM or KMS, by what stops working',
  label: 'limit',
  combine: Math.min,
  read: async (state, nowMs) => {
    const signing = readCrlSigning(state);
    const limits = signing === undefined ? [] : await listOutageLimits(state, nowMs, signing.failingSinceMs);
    return Object.fromEntries(limits.toReversed().map((limit) => [limit.kind, toSeconds(limit, nowMs)]));
  },
};
