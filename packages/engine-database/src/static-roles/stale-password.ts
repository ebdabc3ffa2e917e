import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import { findConnection } from '../connections/find-connection.ts';
import { withDatabase } from '../connections/open-databases.ts';
import type { StaticRole } from '../facts.generated.ts';
import { staticRoleStorageKey } from '../keys.ts';
import { staticRoleLoginTestTimeoutMs } from '../limits.ts';
import { type LoginResult, testLogin } from './login-check.ts';

/** Time until a node repeats the test of a restored password, if the database did not answer. */
const restoredPasswordRetestMs = 30_000;

interface LoginTest {
  readonly rollbackIndex: number;
  readonly result: Promise<LoginResult>;
  /** Cluster time after which the result no longer counts. */
  validUntilMs: number;
}

/**
 * Reports whether the database refuses a password that predates the last restore or recovery. That rollback may have
 * lost a rotation. Each node tests such a password until the database accepts it once.
 */
export async function hasStalePassword(call: Call, role: StaticRole): Promise<boolean> {
  if (role.credentialType !== 'password' || role.current === undefined) return false;
  if (!wasWrittenBeforeRollback(call, staticRoleStorageKey(role.name))) return false;
  const tests = call.keep('restored-password-tests', () => new Map<string, LoginTest>());
  const rollbackIndex = call.cluster.rollback().index;
  const earlier = tests.get(role.name);
  if (earlier?.rollbackIndex === rollbackIndex && call.now < earlier.validUntilMs)
    return (await earlier.result) === 'rejected';
  const signal = AbortSignal.timeout(staticRoleLoginTestTimeoutMs);
  const test = {
    rollbackIndex,
    result: testStoredPasswords(call, role, signal),
    validUntilMs: call.now + restoredPasswordRetestMs,
  };
  tests.set(role.name, test);
  const result = await test.result;
  if (result === 'accepted' || result === 'untestable') test.validUntilMs = Number.POSITIVE_INFINITY;
  return result === 'rejected';
}

/** During an unfinished rotation, either password may be the right one. */
export async function testStoredPasswords(call: Call, role: StaticRole, signal: AbortSignal): Promise<LoginResult> {
  const connection = findConnection(call.state, role.connection);
  if (connection === undefined) return 'untestable';
  try {
    return await withDatabase(call, connection, async (database) => {
      const result = await testLogin(database, role.current, signal);
      if (result === 'accepted') return result;
      return (await testLogin(database, role.next, signal)) === 'accepted' ? 'accepted' : result;
    });
  } catch (error) {
    if (error instanceof LockstepError) return 'unavailable';
    throw error;
  }
}
