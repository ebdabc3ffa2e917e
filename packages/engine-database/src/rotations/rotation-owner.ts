// Only one server may rotate a password. An imported password belongs to the source Vault until `import/take-over`.
import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';

interface ConnectionOrStaticRole {
  readonly name: string;
  readonly isRotatedBySource: boolean;
}

/** Throws `failed-precondition` if the source Vault may still rotate the password. */
export function requireRotatedHere({ name, isRotatedBySource }: ConnectionOrStaticRole): void {
  if (!isRotatedBySource) return;
  throw new LockstepError(
    'failed-precondition',
    `the password of "${name}" is rotated by the source Vault; stop that server, then write to import/take-over in this mount`,
  );
}

export function formatRotationOwner({ isRotatedBySource }: ConnectionOrStaticRole): JsonObject {
  return isRotatedBySource ? { rotated_by_old_vault: true } : {};
}
