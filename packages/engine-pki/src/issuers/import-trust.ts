// Decides whether the roots of an imported bundle become trust anchors.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';

/** Returns the trust that an import gives its roots. `isRequested` is the field `trust_roots`. */
export function selectImportTrust({ caller }: Call, isRequested: boolean | undefined): 'operator' | 'none' {
  const hasSudo = caller?.hasSudo === true;
  if (isRequested === true && !hasSudo)
    throw new LockstepError('denied', 'trust_roots requires the sudo capability', { subcode: 'policy' });
  return (isRequested ?? hasSudo) ? 'operator' : 'none';
}
