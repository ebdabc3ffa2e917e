import { type HostFact, hostFacts } from '@lockstep/server/apply/facts.generated';
import { issuanceCountStorageKey } from '@lockstep/server/apply/issuance-limits';
import { hashKey } from '@lockstep/server/apply/reservations';
import type { Transaction } from '@lockstep/server/apply/transaction';
import { internalMountId as mount } from '@lockstep/storage/mounts';
import { newestFactVersion } from '@lockstep/contract/fact-version';

const encode = (fact: HostFact): Transaction['facts'] => [
  { mount, factVersion: newestFactVersion, fact: hostFacts.encode(fact) },
];
const reservation = { type: 'keysReserved', holder: 'queue', tenant: 'root' } as const;
const facts = encode({ type: 'issuanceCounted', group: 'kept/' });

/** Reserves a counter, which a later transaction then cannot raise and an earlier one can, and ends the reservation. */
export const reservationScenario: readonly Pick<Transaction, 'facts' | 'expects'>[] = [
  {
    facts: encode({ ...reservation, keyHashes: [hashKey({ mount, key: issuanceCountStorageKey('kept/') })] }),
    expects: [],
  },
  { facts, expects: [{ kind: 'unreserved', sequence: 1 }] },
  { facts, expects: [{ kind: 'unreserved', sequence: 0 }] },
  { facts: encode({ ...reservation, keyHashes: [] }), expects: [] },
];
