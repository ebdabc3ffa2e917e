import type { Call, Decision } from '@lockstep/contract/engine';
import { requireAdministratorLogin, usesAdministrator } from './administrator-role.ts';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimerRule } from '@lockstep/contract/scheduled-job';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { isRejectedByDatabase } from '../connections/is-rejection.ts';
import { prefixErrorMessage, withDatabase } from '../connections/open-databases.ts';
import { restoreNewerPassword } from '../connections/rotate-root.ts';
import { generateCredential } from '../credentials/generate-credential.ts';
import { requireDatabaseKind } from '../databases.ts';
import type { DatabaseFact, StaticCredential, StaticRole } from '../facts.generated.ts';
import { overwrittenPasswordRestoreAttemptsMax } from '../limits.ts';
import { requireRotatedHere } from '../rotations/rotation-owner.ts';
import { findPostponedRotationMs, getNextRotationMs } from '../rotations/rotation-plan.ts';
import { findStaticRole } from '../roles/find-role.ts';
import { findNewestCredential, setCredential } from './set-credential.ts';
import { testLogin } from './login-check.ts';
import { staticRoleStorageKey } from '../keys.ts';

/**
 * Generates a static role's next credential. The caller must store the credential before changing the database, or a
 * crash could lose it.
 */
export async function generateNextCredential(call: Call, role: Omit<StaticRole, 'next'>): Promise<StaticCredential> {
  requireRotatedHere(role);
  const connection = requireConnectionForRole(call, role);
  const { credentialType, credentialConfig: settings } = role;
  const kind = requireDatabaseKind(call, connection);
  const username = getNextUsername(role);
  const params = { connection, kind, credentialType, settings, username, untilMs: 0 };
  const { secret } = await generateCredential(call, params);
  return {
    rotation: (role.current?.rotation ?? 0) + 1,
    username,
    secret: secret.reveal(),
    sinceMs: call.now,
  };
}

/**
 * Returns the username to rotate next. If the role alternates between two accounts, returns the inactive one, so that
 * current clients keep working.
 */
function getNextUsername({ username, secondUsername, current }: Omit<StaticRole, 'next'>): string {
  return secondUsername !== '' && current?.username === username ? secondUsername : username;
}

/** Starts a static role's scheduled rotation, or resumes an unfinished one. */
export async function rotateStaticRoleIfDue(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const role = findStaticRole(call.state, name);
  if (role === undefined || role.isRotatedBySource) return { reply: {} };
  const rotateAtMs = findPostponedRotationMs(role, call.now, call.state.rewoundMs(staticRoleStorageKey(name)));
  if (role.next !== undefined || rotateAtMs === undefined) return await rotateStaticRole(call, name);
  return { facts: [{ type: 'staticRotationPostponed', role: name, rotateAtMs }], reply: {} };
}

/** Starts a rotation, or resumes the one in progress. */
async function rotateStaticRole(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const found = findStaticRole(call.state, name);
  if (found === undefined) return { reply: {} };
  const effect = (during: Call): Promise<Decision<DatabaseFact>> => finishStaticRoleRotation(during, name);
  if (found.next !== undefined) return { reply: {}, effect };
  const credential = await generateNextCredential(call, found);
  return {
    facts: [{ type: 'staticCredentialGenerated', role: name, credential }],
    reply: {},
    effect,
  };
}

/**
 * Rotates a static role's credential on request. If an unfinished rotation's password is rejected again, generates a
 * new one, because the operator may have corrected the password policy.
 */
export async function rotateStaticRoleNow(
  call: Call,
  { name }: { readonly name: string },
): Promise<Decision<DatabaseFact>> {
  const role = findStaticRole(call.state, name);
  if (role === undefined) throw new LockstepError('invalid-input', 'no static role found for role name');
  const finish = (during: Call): Promise<Decision<DatabaseFact>> =>
    finishStaticRoleRotation(during, name).catch((error: unknown) => {
      throw prefixErrorMessage(
        error,
        'unable to finish rotating credentials; retries will continue in the background but it is also safe to retry manually',
      );
    });
  const { next } = role;
  if (next === undefined) return { ...(await rotateStaticRole(call, name)), effect: finish };
  const connection = requireConnectionForRole(call, role);
  const resume = async (during: Call): Promise<Decision<DatabaseFact>> => {
    try {
      return await finish(during);
    } catch (error) {
      if (!isRejectedByDatabase(error) || role.credentialType !== 'password') throw error;
      if (findStaticRole(during.state, name)?.next?.rotation !== next.rotation) throw error;
      // Keep the pending password if it may be the only one that works.
      const login = await withDatabase(during, connection, (database) =>
        testLogin(database, role.current, during.signal),
      );
      if (login !== 'accepted') throw error;
      const credential = { ...(await generateNextCredential(during, role)), rotation: next.rotation + 1 };
      const facts = [{ type: 'staticCredentialGenerated', role: name, credential }] as const;
      return { facts, reply: {}, effect: finish };
    }
  };
  return { reply: {}, effect: resume };
}

/** Sets the pending credential on the database and verifies it. Safe to repeat. */
export async function finishStaticRoleRotation(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const role = findStaticRole(call.state, name);
  const next = role?.next;
  if (role === undefined || next === undefined) return { reply: {} };
  const connection = requireConnectionForRole(call, role);
  if (usesAdministrator(role, connection) && connection.staticRole !== name)
    throw new LockstepError(
      'failed-precondition',
      `"${name}" now manages the administrator of "${connection.name}", and a rotation would lock the connection out; write the role again to allow it`,
    );
  const isAdministrator = connection.staticRole === name;
  const warnings = await setCredential(call, role, next);
  if (isAdministrator) await requireAdministratorLogin(call, connection, next.secret);
  const rotateAtMs = getNextRotationMs(role, call.now);
  return {
    facts: [{ type: 'staticCredentialChanged', role: name, rotation: next.rotation, rotateAtMs }],
    ignoresConflicts: 'the database has already changed',
    events: [
      { type: 'database/rotate', path: `rotate-role/${name}`, dataPath: `static-creds/${name}`, metadata: { name } },
    ],
    reply: {},
    effect: async (during) => {
      // The connection has the administrator's newest password, even if the role was deleted in the meantime.
      const rootRotationStatements = role.rotationStatements;
      if (isAdministrator) await restoreNewerPassword(during, { ...connection, rootRotationStatements }, next.secret);
      else await restoreNewerCredential(during, name, next);
      return { reply: warnings.length === 0 ? {} : { warnings } };
    },
  };
}

/**
 * Repairs an account's credential after a race between rotations. Two requests can finish the same rotation, and the
 * slower one may overwrite the credential of a later rotation. If `written`, the credential that this request set, is
 * no longer the newest, sets the newest one again.
 */
async function restoreNewerCredential(call: Call, name: string, written: StaticCredential): Promise<void> {
  let { rotation } = written;
  for (let attempt = 0; attempt < overwrittenPasswordRestoreAttemptsMax; attempt++) {
    const role = findStaticRole(call.state, name);
    const newest = findNewestCredential(role, written.username);
    if (role === undefined || newest === undefined || newest.rotation === rotation) return;
    await setCredential(call, role, newest);
    rotation = newest.rotation;
  }
}

export const staticRotationTimer: TimerRule = {
  prefix: staticRoleStorageKey(''),
  isCalendar: true,
  rotationPath: 'static-roles/',
  findDueMs: (state, name) => {
    const role = findStaticRole(state, name);
    return role === undefined || role.isRotatedBySource ? undefined : role.rotateAtMs || undefined;
  },
};
