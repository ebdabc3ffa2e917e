// A Bloom filter of retired principals. See "Restores and regions" in docs/design/containment.md.
import { hash } from 'node:crypto';
import { parsePrincipal } from '@lockstep/contract/provenance';
import type { PrincipalRetired, RetirementFilter } from '../facts.generated.ts';

/** The optimum for 500,000 principals in 1 MiB. */
const bitsPerPrincipal = 12;

/** Returns a retirement that refuses at least as much as the one that was added for the principal, if any. */
export function findInFilter(filter: RetirementFilter, principal: string): PrincipalRetired | undefined {
  const found = filter.retirement && { ...filter.retirement, principal, allowsLaterLinks: isLogin(principal) };
  if (found === undefined || !isFilterable(found)) return undefined;
  return listBits(filter, principal).every((bit) => ((filter.bits[bit >> 3] ?? 0) & (1 << (bit & 7))) !== 0)
    ? found
    : undefined;
}

/** Sets the bits of a principal whose retirement satisfies {@link isFilterable}. */
export function addToFilter(filter: RetirementFilter, principal: string): void {
  for (const bit of listBits(filter, principal))
    filter.bits[bit >> 3] = (filter.bits[bit >> 3] ?? 0) | (1 << (bit & 7));
}

/** Reports whether a retirement is that of a service or host. The filter derives the effect from the principal's kind. */
export function isFilterable({ principal, allowsLaterLinks }: PrincipalRetired): boolean {
  return allowsLaterLinks ? isLogin(principal) : parsePrincipal(principal, 'secret-id') !== undefined;
}

const isLogin = (principal: string): boolean => parsePrincipal(principal, 'login') !== undefined;

function listBits({ bits, salt }: RetirementFilter, principal: string): readonly number[] {
  const digest = hash('sha512', salt + principal, 'buffer');
  return Array.from({ length: bitsPerPrincipal }, (_, at) => digest.readUInt32BE(4 * at) % (8 * bits.length));
}
