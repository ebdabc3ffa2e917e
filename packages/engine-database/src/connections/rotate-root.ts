import type { Call, Decision } from '@lockstep/contract/engine';
import { generatePassword } from '@lockstep/contract/generate-password';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { resolvePasswordPolicy } from '../credentials/password-policy.ts';
import type { Connection, DatabaseFact } from '../facts.generated.ts';
import { isInRotationWindow, getNextRotationMs } from '../rotations/rotation-plan.ts';
import { readStringSetting } from './detail-fields.ts';
import { findConnection, requireConnection } from './find-connection.ts';
import { prefixErrorMessage, withTemporaryDatabase, withDatabase } from './open-databases.ts';

/**
 * Rotates the administrator's password: records the new one, sets it, verifies it, then discards the old one. An
 * interrupted rotation resumes later.
 */
export function rotateRootPassword(call: Call, { name }: { readonly name: string }): Decision<DatabaseFact> {
  const { connection, unchanged } = requireConnection(call.state, name);
  requireRotatableRootPassword(connection);
  const facts: readonly DatabaseFact[] =
    connection.nextPassword === undefined
      ? [{ type: 'rootPasswordGenerated', connection: name, password: generateRootPassword(call, connection) }]
      : [];
  return { facts, expects: [unchanged], reply: {}, effect: (during) => finishRootRotation(during, name) };
}

/** Starts a scheduled root rotation, or resumes an unfinished one. */
export function rotateRootPasswordIfDue(call: Call, name: string): Decision<DatabaseFact> {
  const connection = findConnection(call.state, name)?.connection;
  if (connection === undefined) return { reply: {} };
  const { rotateAtMs, nextPassword } = connection;
  if (nextPassword !== undefined) return { reply: {}, effect: (during) => finishRootRotation(during, name) };
  if (connection.isRotationDisabled || rotateAtMs === 0 || rotateAtMs > call.now) return { reply: {} };
  if (isInRotationWindow(connection, rotateAtMs, call.now)) return rotateRootPassword(call, { name });
  const next = getNextRotationMs(connection, call.now);
  return { facts: [{ type: 'rootRotationPostponed', connection: name, rotateAtMs: next }], reply: {} };
}

/** Throws `failed-precondition` if the connection has no username or its URL lacks the `{{password}}` placeholder. */
export function requireRotatableRootPassword(connection: Connection): void {
  const details = JSON.parse(connection.details);
  const refuse = (reason: string): never => {
    throw new LockstepError('failed-precondition', `unable to rotate root credentials: ${reason}`);
  };
  if (readStringSetting(details, 'username') === '') refuse('no username in configuration');
  const url = readStringSetting(details, 'connection_url');
  if (url !== '' && !/\{\{\s*password\s*\}\}/.test(url))
    refuse('connection_url must have {{password}} in place of the password');
}

function generateRootPassword(call: Call, connection: Connection): Uint8Array {
  return Buffer.from(generatePassword(call.random, resolvePasswordPolicy(call, connection)));
}

/** Sets the pending root password on the database and verifies it. Safe to repeat. */
export async function finishRootRotation(call: Call, name: string): Promise<Decision<DatabaseFact>> {
  const connection = findConnection(call.state, name)?.connection;
  const next = connection?.nextPassword;
  if (connection === undefined || next === undefined) return { reply: {} };
  const username = readStringSetting(JSON.parse(connection.details), 'username');
  const credential = { type: 'password', password: new Secret(Buffer.from(next)) } as const;
  try {
    await withDatabase(call, connection, (database) =>
      database.changeUser({ username, credential, statements: connection.rootRotationStatements }, call.signal),
    );
    await withTemporaryDatabase(call, { ...connection, password: next }, (database) => database.verify(call.signal));
  } catch (error) {
    throw prefixErrorMessage(error, 'the password rotation is incomplete and will be retried');
  }
  const rotateAtMs = getNextRotationMs(connection, call.now);
  return {
    facts: [{ type: 'rootPasswordChanged', connection: name, password: next, rotateAtMs }],
    events: [
      { type: 'database/rotate-root', path: `rotate-root/${name}`, dataPath: `config/${name}`, metadata: { name } },
    ],
    reply: {},
  };
}
