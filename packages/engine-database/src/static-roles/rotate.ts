import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { Database } from '@lockstep/database-plugin/database';
import { requireConnectionForRole } from '../connections/find-connection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import { generateCredential, buildCredentialFromSecret } from '../credentials/generate-credential.ts';
import { requireDatabaseKind } from '../databases.ts';
import type { DatabaseFact, StaticCredential, StaticRole } from '../facts.generated.ts';
import { isInRotationWindow, getNextRotationMs } from '../rotations/rotation-plan.ts';
import { findStaticRole } from '../roles/find-role.ts';

/**
 * Generates a static role's next credential. The caller must store the credential before changing the database, or a
 * crash could lose it.
 */
export async function generateNextCredential(call: Call, role: Omit<StaticRole, 'next'>): Promise<StaticCredential> {
  const { connection } = requireConnectionForRole(call, role);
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
  const role = findStaticRole(call.state, name)?.role;
  if (role === undefined || (role.next === undefined && role.rotateAtMs > call.now)) return { reply: {} };
  if (role.next !== undefined || isInRotationWindow(role, role.rotateAtMs, call.now))
    return await rotateStaticRole(call, name);
  const rotateAtMs = getNextRotationMs(role, call.now);
  return { facts: [{ type: 'staticRotationPostponed', role: name, rotateAtMs }], reply: {} };
}

/** Starts a rotation, or resumes the one in progress. */
export async function rotateStaticRole(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const found = findStaticRole(call.state, name);
  if (found === undefined) return { reply: {} };
  const effect = (during: Call): Promise<Decision<DatabaseFact>> => finishStaticRoleRotation(during, name);
  if (found.role.next !== undefined) return { reply: {}, effect };
  const credential = await generateNextCredential(call, found.role);
  return {
    facts: [{ type: 'staticCredentialGenerated', role: name, credential }],
    expects: [found.unchanged],
    reply: {},
    effect,
  };
}

/** Sets the pending credential on the database and verifies it. Safe to repeat. */
export async function finishStaticRoleRotation(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const role = findStaticRole(call.state, name)?.role;
  const next = role?.next;
  if (role === undefined || next === undefined) return { reply: {} };
  const { connection } = requireConnectionForRole(call, role);
  const { username, rotation } = next;
  const password = new Secret(Buffer.from(next.secret));
  await withDatabase(call, connection, async (database) => {
    const { credential } = buildCredentialFromSecret(role.credentialType, password);
    await database.changeUser({ username, credential, statements: role.rotationStatements }, call.signal);
    if (credential.type === 'password' && (await isLoginRejected(database, { username, password }, call.signal)))
      throw new LockstepError(
        'failed-precondition',
        `the database accepted a new password for "${username}", but rejects logins with it`,
      );
  });
  const rotateAtMs = getNextRotationMs(role, call.now);
  return {
    facts: [{ type: 'staticCredentialChanged', role: name, rotation, rotateAtMs }],
    events: [
      { type: 'database/rotate', path: `rotate-role/${name}`, dataPath: `static-creds/${name}`, metadata: { name } },
    ],
    reply: {},
  };
}

/**
 * Returns true if the database rejects the login. Returns false if the login succeeds or cannot be tested from this
 * host.
 */
async function isLoginRejected(
  database: Database,
  account: Parameters<Database['canLogIn']>[0],
  signal: AbortSignal,
): Promise<boolean> {
  try {
    return !(await database.canLogIn(account, signal));
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'failed-precondition') return false;
    throw error;
  }
}
