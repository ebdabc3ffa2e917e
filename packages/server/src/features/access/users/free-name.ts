import { findEntityByName } from '@lockstep/auth/identity/read-identity';
import { deriveLoginPathPrincipal, deriveLoginPrincipal } from '@lockstep/auth/token/links';
import { shell } from '@lockstep/contract/command-line';
import { LockstepError } from '@lockstep/contract/errors';
import { requireUncontained } from '../containment/retire.ts';
import type { UserRequests } from './user-requests.ts';

/**
 * Allows an existing entity only if it was prepared for this login: it has no other alias, and nobody has logged in.
 */
export async function requireFreeName({ name, path, mount, alias, entity, requests }: UserRequests): Promise<void> {
  const principals = [deriveLoginPrincipal(mount, name), deriveLoginPathPrincipal(mount, name)];
  requireUncontained(requests.runtime, `user "${name}"`, principals);
  // Each login stores the username in its alias's metadata.
  const isUsed =
    entity !== undefined && (entity.isDisabled || entity.aliasIds.length > 1 || alias?.metadata.length !== 0);
  if (isUsed || (await requests.read(path)) !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `the name "${name}" is in use; choose another, or for a forgotten password, run ${shell`lockstep user reset ${name}`}`,
    );
  if (entity === undefined && findEntityByName(requests.call.state, name) !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `the entity "${name}" exists without this login; choose another name, or delete the entity`,
    );
}
