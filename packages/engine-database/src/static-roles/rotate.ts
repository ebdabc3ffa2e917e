import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { Database } from '@lockstep/database-plugin/database';
import { requireAllowed } from '../connections/find-connection.ts';
import { useDatabase } from '../connections/open-databases.ts';
import { drawCredential, knownCredential } from '../credentials/draw-credential.ts';
import { requireKind } from '../databases.ts';
import type { DatabaseFact, StaticCredential, StaticRole } from '../facts.generated.ts';
import { isInWindow, nextRotationMs } from '../rotations/rotation-plan.ts';
import { findStaticRole } from '../roles/find-role.ts';

/**
 * Generates a static role's next credential. Record it before setting it on the database, so that a crash cannot lose
 * it.
 */
export async function drawNext(call: Call, role: Omit<StaticRole, 'next'>): Promise<StaticCredential> {
  const { connection } = requireAllowed(call, role);
  const { credentialType, credentialConfig: settings } = role;
  const kind = requireKind(call, connection);
  const username = nextUsername(role);
  const terms = { connection, kind, credentialType, settings, username, untilMs: 0 };
  const { secret } = await drawCredential(call, terms);
  return {
    rotation: (role.current?.rotation ?? 0) + 1,
    username,
    secret: secret.reveal(),
    sinceMs: call.now,
  };
}

/** Returns the account to rotate. With two accounts this is the inactive one, so current clients keep working. */
function nextUsername({ username, secondUsername, current }: Omit<StaticRole, 'next'>): string {
  return secondUsername !== '' && current?.username === username ? secondUsername : username;
}

/** Starts a static role's scheduled rotation, or resumes an unfinished one. */
export async function rotateDue(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const role = findStaticRole(call.state, name)?.role;
  if (role === undefined || (role.next === undefined && role.rotateAtMs > call.now)) return { reply: {} };
  if (role.next !== undefined || isInWindow(role, role.rotateAtMs, call.now)) return await rotate(call, name);
  const rotateAtMs = nextRotationMs(role, call.now);
  return { facts: [{ type: 'staticRotationPostponed', role: name, rotateAtMs }], reply: {} };
}

/** Starts a rotation, or resumes the one in progress. */
export async function rotate(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const found = findStaticRole(call.state, name);
  if (found === undefined) return { reply: {} };
  const effect = (during: Call): Promise<Decision<DatabaseFact>> => finishRotation(during, name);
  if (found.role.next !== undefined) return { reply: {}, effect };
  const credential = await drawNext(call, found.role);
  return {
    facts: [{ type: 'staticCredentialGenerated', role: name, credential }],
    expects: [found.unchanged],
    reply: {},
    effect,
  };
}

/** Sets the pending credential on the database and verifies it. Safe to repeat. */
export async function finishRotation(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const role = findStaticRole(call.state, name)?.role;
  const next = role?.next;
  if (role === undefined || next === undefined) return { reply: {} };
  const { connection } = requireAllowed(call, role);
  const { username, rotation } = next;
  const password = new Secret(Buffer.from(next.secret));
  await useDatabase(call, connection, async (database) => {
    const { credential } = knownCredential(role.credentialType, password);
    await database.changeUser({ username, credential, statements: role.rotationStatements }, call.signal);
    if (credential.type === 'password' && (await isRefused(database, { username, password }, call.signal)))
      throw new LockstepError(
        'failed-precondition',
        `the database accepted a new password for "${username}", but rejects logins with it`,
      );
  });
  const rotateAtMs = nextRotationMs(role, call.now);
  return {
    facts: [{ type: 'staticCredentialChanged', role: name, rotation, rotateAtMs }],
    events: [
      { type: 'database/rotate', path: `rotate-role/${name}`, dataPath: `static-creds/${name}`, metadata: { name } },
    ],
    reply: {},
  };
}

/**
 * Returns whether the login is definitely rejected. Returns false if it cannot be tested, as for an account restricted
 * to other hosts.
 */
async function isRefused(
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
