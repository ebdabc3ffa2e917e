// A lead can accept her own invitation, under the name of a future colleague. Until an administrator confirms who holds
// a login that a lead has invited, the ordinary routes therefore give it no group, policy or further alias.
import { shell } from '@lockstep/contract/command-line';
import { LockstepError } from '@lockstep/contract/errors';
import type { Entity } from './facts.generated.ts';

/** @throws {LockstepError} `failed-precondition` if a lead has invited the entity, and nobody has confirmed it. */
export function requireConfirmed(entity: Entity | undefined): void {
  if (entity?.teamOrigin?.isConfirmed !== false) return;
  throw new LockstepError(
    'failed-precondition',
    `${describeUnconfirmed(entity)}; ask the person whether she chose its password, and then run ${shell`lockstep user confirm ${entity.name}`}`,
  );
}

/** Returns the start of a message that refuses to give an unconfirmed entity more access. */
export function describeUnconfirmed({ name, teamOrigin }: Entity): string {
  return `"${name}" was invited by a lead of the team "${teamOrigin?.team}", who could have accepted the invitation herself`;
}
