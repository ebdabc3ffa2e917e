import type { Call, Decision } from '@lockstep/contract/engine';
import type { PkiFact } from '../facts.generated.ts';
import { defaultTidyOptions } from '../tidy/tidy-fields.ts';

/** Adds the timer to an issuance if a service uses its derived role. An ordinary role may have a similar name. */
export function withServiceRetention({ caller }: Call, issuance: Decision<PkiFact>): Decision<PkiFact> {
  const { facts = [] } = issuance;
  const [fact] = facts;
  if (fact?.type !== 'certificateIssued' || !fact.role.startsWith('service-')) return issuance;
  if (caller?.policies.includes(fact.role.replace('service-', 'service/')) !== true) return issuance;
  const untilMs = 1_000 * (fact.notAfterSeconds + defaultTidyOptions.safetySeconds + 1);
  return { ...issuance, facts: [...facts, { type: 'certificateRetained', serial: fact.serial, untilMs }] };
}
