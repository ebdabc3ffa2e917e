// A retirement blocks the credentials of a removed host, or of a deleted or moved service.
// Unlike a containment, it has no status, and its block expires. See docs/design/containment.md.
import type { FactApplyContext } from '@lockstep/contract/engine';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';
import {
  type Block,
  type Containment,
  type PrincipalRetired,
  principalRetiredCodec,
  type TokenFact,
} from '../facts.generated.ts';
import { retirementRetentionDays } from '../limits.ts';
import { addToCounter, countBlocks, setBlocks } from './apply.ts';
import { hasBlocksKey, readBlocks, refusesCredential, retirementBlockKey } from './blocks.ts';
import { readContainment } from './records.ts';

export type RetirementFact = Extract<TokenFact, { readonly type: 'principalRetired' | `retirements${string}` }>;
type PointState = Pick<ReadableState, 'get'>;

/** Storage prefix of the retirements that may still have credentials. A key ends in `<retiredMs>/<principal>`. */
export const retiringPrefix = 'retirement-ending/';
/** Storage prefix of the expiry index. A key ends in `<expiresMs>/<principal>`. */
export const retirementExpiryPrefix = 'retirement-expiry/';
/** Storage key of the last `RetirementsRestored.id`. */
export const retirementsRestoredKey = 'retirements-restored';

const recordPrefix = 'retirement/';

export function applyRetirementFact(state: WritableState, fact: RetirementFact, at: FactApplyContext): undefined {
  switch (fact.type) {
    case 'principalRetired':
      return retire(state, fact, at);
    case 'retirementsScanned':
      for (const key of fact.keys) state.delete(key);
      return undefined;
    case 'retirementsExpired':
      // A later retirement of the same principal has replaced the key.
      for (const key of fact.keys) if (state.get(key) !== undefined) remove(state, parseRetirementKey(key).principal);
      return undefined;
    case 'retirementsRestored':
      state.put(retirementsRestoredKey, Buffer.from(fact.id));
      return undefined;
    default:
      return fact satisfies never;
  }
}

export const isRetirement = ({ key }: Block): boolean => key === retirementBlockKey;

/** Returns the block of a principal's latest retirement, including one that only a restore's log entry has. */
export function findRetirement(state: PointState, principal: string): Block | undefined {
  return readBlocks(state, principal).findLast(isRetirement);
}

/**
 * Reports whether a retirement requires a credential's revocation. It spares what was handed over to others, such as
 * the hosts that a provisioning service has invited, but not orphan tokens or a host's own leaf certificates.
 */
export function isRetired(
  { kind, links, isCa }: { readonly kind: string; readonly links: readonly Link[]; readonly isCa?: boolean },
  findBlock: (principal: string) => Block | undefined,
): boolean {
  const requester = links.findLast(({ principal }) => parsePrincipal(principal, 'token') !== undefined);
  return links.some((link) => {
    const block = findBlock(link.principal);
    if (block === undefined) return false;
    return (
      refusesCredential(block, link, links) ||
      (kind === 'certificate' && isCa !== true && block.releasedMs === 0 && link.timeMs === requester?.timeMs)
    );
  });
}

export function readRetirement(state: PointState, principal: string): PrincipalRetired | undefined {
  const stored = state.get(recordPrefix + principal);
  return stored && principalRetiredCodec.decode(stored);
}

/** Reports whether a retirement refuses more than the stored one. Repeating any other changes nothing. */
export function isNewRetirement(
  state: Pick<ReadableState, 'get' | 'rewoundMs'>,
  retirement: PrincipalRetired,
): boolean {
  const { principal, retiredMs, allowsLaterLinks, containment } = retirement;
  const stored = readRetirement(state, principal);
  if (containment !== undefined)
    return retiredMs > Math.max(stored?.retiredMs ?? 0, readContainment(state, principal)?.blockedMs ?? 0);
  return stored === undefined || (allowsLaterLinks && retiredMs > stored.retiredMs);
}

/** Deletes the retirement that has kept a containment which starts again, so that its blocks count only once. */
export function removeRetiredContainment(state: WritableState, { key, blockedMs }: Containment): void {
  if ((readRetirement(state, key)?.retiredMs ?? 0) <= blockedMs) remove(state, key);
}

/** Reports whether a retired principal may still have stored credentials. */
export function isRetiring(state: PointState, principal: string): boolean {
  const { retiredMs = 0 } = readRetirement(state, principal) ?? {};
  return state.get(formatKey(retiringPrefix, retiredMs, principal)) !== undefined;
}

export function toRetirementBlock({ retiredMs, allowsLaterLinks }: PrincipalRetired): Block {
  return {
    key: retirementBlockKey,
    blockedMs: retiredMs,
    sparedUntilMs: retiredMs,
    releasedMs: allowsLaterLinks ? retiredMs + 1 : 0,
  };
}

/** Returns the fact that deletes a stored retirement before its expiry. */
export function buildRetirementDeletion({ principal, expiresMs }: PrincipalRetired): RetirementFact {
  return { type: 'retirementsExpired', keys: [formatKey(retirementExpiryPrefix, expiresMs, principal)] };
}

/** Parses a key below {@link retiringPrefix} or {@link retirementExpiryPrefix}. */
export function parseRetirementKey(key: string): { readonly timeMs: number; readonly principal: string } {
  const [, time, ...principal] = key.split('/');
  return { timeMs: Number(time), principal: principal.join('/') };
}

const formatKey = (prefix: string, timeMs: number, principal: string): string =>
  `${prefix}${String(timeMs).padStart(16, '0')}/${principal}`;

/**
 * The retention starts again when a restore or failback repeats the fact, because a snapshot from just before may lack
 * it.
 */
function retire(state: WritableState, fact: PrincipalRetired, { timeMs }: FactApplyContext): undefined {
  if (!isNewRetirement(state, fact)) return;
  const { principal, retiredMs } = fact;
  const earlierMs = readRetirement(state, principal)?.expiresMs ?? 0;
  // Each change has a new key in the expiry index, by which a restore finds it.
  const expiresMs = Math.max(fact.expiresMs, earlierMs + 1, timeMs + retirementRetentionDays * 86_400_000);
  remove(state, principal);
  state.put(recordPrefix + principal, principalRetiredCodec.encode({ ...fact, expiresMs }));
  state.put(formatKey(retirementExpiryPrefix, expiresMs, principal), emptyValue);
  count(state, fact, 1);
  if (fact.containment !== undefined) return;
  if (state.get(hasBlocksKey) === undefined) state.put(hasBlocksKey, emptyValue);
  setBlocks(state, { key: retirementBlockKey, principals: [principal] }, [toRetirementBlock(fact)]);
  state.put(formatKey(retiringPrefix, retiredMs, principal), emptyValue);
}

function remove(state: WritableState, principal: string): void {
  const stored = readRetirement(state, principal);
  if (stored === undefined) return;
  setBlocks(state, { key: retirementBlockKey, principals: [principal] }, []);
  state.delete(recordPrefix + principal);
  state.delete(formatKey(retiringPrefix, stored.retiredMs, principal));
  state.delete(formatKey(retirementExpiryPrefix, stored.expiresMs, principal));
  count(state, stored, -1);
}

/** The containment of a deleted namespace keeps its share of the blocks, because a restore can start it again. */
function count(state: WritableState, { tenant, shares, containment }: PrincipalRetired, sign: 1 | -1): void {
  for (const share of shares) addToCounter(state, `retirements/${tenant}/${share}`, sign);
  for (const owner of [tenant, '*']) {
    addToCounter(state, `retirements/${owner}`, sign);
    if (containment !== undefined) addToCounter(state, `blocks/${owner}`, sign * countBlocks(containment));
  }
}
