// Confirms a login that a team's lead has invited. See auth/src/identity/unconfirmed-logins.ts.
import type { Entity, IdentityFact } from '@lockstep/auth/identity/facts.generated';
import { findEntityByName } from '@lockstep/auth/identity/read-identity';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';

/** `name` is that of the entity. Confirming any other entity changes nothing. */
export function confirmUser(call: Call, name: string): Decision<IdentityFact> {
  const entity = findEntityByName(call.state, name);
  if (entity === undefined) throw new LockstepError('not-found', `there is no user "${name}"; see lockstep user list`);
  return { facts: buildConfirmation(call, entity), reply: { data: { name } } };
}

export function buildConfirmation({ now }: Pick<Call, 'now'>, entity: Entity | undefined): readonly IdentityFact[] {
  if (entity?.teamOrigin?.isConfirmed !== false) return [];
  return [{ type: 'entityStored', ...entity, updatedMs: now, teamOrigin: { ...entity.teamOrigin, isConfirmed: true } }];
}
