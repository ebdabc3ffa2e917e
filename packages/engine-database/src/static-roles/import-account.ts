import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { readBooleanSetting } from '../connections/detail-fields.ts';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { prefixErrorMessage, withDatabase } from '../connections/open-databases.ts';
import type { DatabaseFact, StaticRole } from '../facts.generated.ts';
import { getNextRotationMs } from '../rotations/rotation-plan.ts';
import { mayNeedPendingPassword } from './administrator-role.ts';
import { finishStaticRoleRotation, generateNextCredential } from './rotate.ts';
import { testLogin } from './login-check.ts';

/** Creates a static role. Rotates the account's password, or stores the given one if the rotation is skipped. */
export async function createStaticRoleForAccount(
  call: Call,
  role: StaticRole,
  fields: { readonly skip_import_rotation: boolean | undefined; readonly password: string },
): Promise<Decision<DatabaseFact>> {
  const connection = requireConnectionForRole(call, role);
  const skipsRotation =
    fields.skip_import_rotation ??
    readBooleanSetting(JSON.parse(connection.details), 'skip_static_role_import_rotation');
  if (skipsRotation) {
    if (fields.password === '' || role.credentialType !== 'password')
      throw fieldError('skip_import_rotation', "requires credential_type=password and the account's current password");
    const current = { rotation: 0, username: role.username, secret: Buffer.from(fields.password), sinceMs: call.now };
    const result = await withDatabase(call, connection, (database) => testLogin(database, current, call.signal));
    if (result === 'rejected') throw fieldError('password', `is not the current password of "${role.username}"`);
    const rotateAtMs = getNextRotationMs(role, call.now);
    const reply = result === 'accepted' ? {} : { warnings: ['the password could not be verified with a login'] };
    return { facts: [{ type: 'staticRoleWritten', ...role, current, rotateAtMs }], reply };
  }
  if (fields.password !== '') throw fieldError('password', 'requires skip_import_rotation=true');
  const next = await generateNextCredential(call, role);
  // Check the database before storing the role. If it were unreachable, a background retry would change the password
  // long after this request failed.
  await withDatabase(call, connection, (database) => database.verify(call.signal)).catch((error: unknown) => {
    throw prefixErrorMessage(error, 'error setting credentials');
  });
  return {
    facts: [{ type: 'staticRoleWritten', ...role, next }],
    reply: {},
    effect: (during) => finishFirstRotation(during, role),
  };
}

async function finishFirstRotation(call: Call, role: StaticRole): Promise<Decision<DatabaseFact>> {
  const { name } = role;
  try {
    return await finishStaticRoleRotation(call, name);
  } catch (error) {
    // If it is unknown whether the database changed the password, keep the role: it may hold the only copy of the new
    // password.
    if (!(error instanceof LockstepError) || error.code === 'unavailable' || (await mayNeedPendingPassword(call, role)))
      throw prefixErrorMessage(error, 'the role was created, but its first rotation is incomplete and will be retried');
    const refusal = new LockstepError(error.code, `error setting credentials: ${error.message}`);
    return {
      facts: [{ type: 'staticRoleDeleted', name, isRejected: true }],
      ignoresConflicts: 'the response says that the role was not created',
      refusal,
      reply: {},
    };
  }
}
