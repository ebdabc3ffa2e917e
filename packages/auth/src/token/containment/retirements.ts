// A retirement blocks a principal that is no longer in use, such as the secret ID of a removed host. Unlike a containment,
// it has no status, and its block expires. See docs/design/containment.md.
import { emptyValue, type ReadableState, type WritableState } from '@lockstep/contract/state';
import type { Block, PrincipalRetired, TokenFact } from '../facts.generated.ts';
import { addToCounter, setBlocks } from './apply.ts';
import { hasBlocksKey, readBlocks } from './blocks.ts';

export type RetirementFact = Extract<TokenFact, { readonly type: 'principalRetired' | `retirements${string}` }>;

/** Storage prefix of the retired principals that may still have credentials. */
export const retiringPrefix = 'retirement-ending/';
/** Storage prefix of the expiry index. A key ends in `<log time>/<principal>`, and its value is the tenant. */
export const retirementExpiryPrefix = 'retirement-expiry/';

const blockKey = 'retired';
const timeDigits = 16;

export function applyRetirementFact(state: WritableState, fact: RetirementFact): undefined {
  switch (fact.type) {
    case 'principalRetired':
      return retire(state, fact);
    case 'retirementsScanned':
      for (const principal of fact.principals) state.delete(retiringPrefix + principal);
      return undefined;
    case 'retirementsExpired':
      for (const key of fact.keys) expire(state, key);
      return undefined;
    default:
      return fact satisfies never;
  }
}

export const isRetirement = ({ key }: Block): boolean => key === blockKey;

export function findRetirement(state: Pick<ReadableState, 'get'>, principal: string): Block | undefined {
  return readBlocks(state, principal).find(isRetirement);
}

export function parseRetirementExpiryKey(key: string): { readonly expiresMs: number; readonly principal: string } {
  const entry = key.slice(retirementExpiryPrefix.length);
  return { expiresMs: Number(entry.slice(0, timeDigits)), principal: entry.slice(timeDigits + 1) };
}

function retire(state: WritableState, { principal, tenant, retiredMs, expiresMs }: PrincipalRetired): undefined {
  if (findRetirement(state, principal) !== undefined) return;
  if (state.get(hasBlocksKey) === undefined) state.put(hasBlocksKey, emptyValue);
  const block = { key: blockKey, blockedMs: retiredMs, sparedUntilMs: retiredMs, releasedMs: 0 };
  setBlocks(state, { key: blockKey, principals: [principal] }, [block]);
  state.put(retiringPrefix + principal, emptyValue);
  const time = String(expiresMs).padStart(timeDigits, '0');
  state.put(`${retirementExpiryPrefix}${time}/${principal}`, Buffer.from(tenant));
  for (const owner of [tenant, '*']) addToCounter(state, `retirements/${owner}`, 1);
}

function expire(state: WritableState, key: string): void {
  const tenant = state.get(key);
  if (tenant === undefined) return;
  const { principal } = parseRetirementExpiryKey(key);
  setBlocks(state, { key: blockKey, principals: [principal] }, []);
  state.delete(key);
  for (const owner of [Buffer.from(tenant).toString(), '*']) addToCounter(state, `retirements/${owner}`, -1);
}
