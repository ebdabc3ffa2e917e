// Decides whether the roots of an imported bundle become trust anchors.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import { mapYielding } from '@lockstep/contract/work-budget';
import type { PkiFact } from '../facts.generated.ts';
import type { IssuerEntry } from './issuer-chains.ts';
import { parseIssuerRecord } from './load-issuer.ts';
import { listTrustAnchors } from './trust-anchors.ts';

/** Returns the trust that an import gives its roots. `isRequested` is the field `trust_roots`. */
export function selectImportTrust({ caller }: Call, isRequested: boolean | undefined): 'operator' | 'none' {
  const hasSudo = caller?.hasSudo === true;
  if (isRequested === true && !hasSudo)
    throw new LockstepError('denied', 'trust_roots requires the sudo capability', { subcode: 'policy' });
  return (isRequested ?? hasSudo) ? 'operator' : 'none';
}

/**
 * Refuses an import without `sudo` whose facts would make a root an inherited anchor, because the cluster cannot store yet
 * that the root is not trusted. A mount's first import is allowed.
 */
export async function checkImportBeforeUpgrade(
  call: Call,
  before: readonly IssuerEntry[],
  facts: readonly PkiFact[],
): Promise<void> {
  if (call.factVersion >= 6 || call.caller?.hasSudo === true || before.length === 0) return;
  const after = new Map(before.map((entry) => [entry.id, entry]));
  await mapYielding(facts, (fact) => {
    if ((fact.type === 'issuerAdded' || fact.type === 'issuerUpdated') && fact.issuer !== undefined)
      after.set(fact.issuerId, { id: fact.issuerId, issuer: parseIssuerRecord(fact.issuer) });
  });
  const trusted = new Set((await listTrustAnchors(before)).map(({ id }) => id));
  if ((await listTrustAnchors([...after.values()])).some(({ id }) => !trusted.has(id)))
    requireFactVersion(call, 6, 'importing a CA of another root without the sudo capability');
}
