// Keeps the passwords of connections and static roles across a restore, and tests the stored passwords afterwards.
// See "Passwords after a restore" in docs/reference/snapshots.md.
import { isDeepStrictEqual } from 'node:util';
import type { Call, Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountRestore } from '@lockstep/contract/restore-rule';
import type { PasswordTest } from '@lockstep/contract/external-passwords';
import { mapYielding } from '@lockstep/contract/work-budget';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { listAllNames } from '@lockstep/contract/scan-keys';
import { parseConnectionLogin } from '../connections/connection-login.ts';
import { findConnection } from '../connections/find-connection.ts';
import { verifyLogin } from '../connections/open-databases.ts';
import type { Connection, DatabaseFact, StaticRole } from '../facts.generated.ts';
import { connectionStoragePrefix, orphanedAccountScanJobPrefix, staticRoleStoragePrefix } from '../keys.ts';
import { findStaticRole } from '../roles/find-role.ts';
import { testStoredPasswords } from '../static-roles/stale-password.ts';
import { rotateStaticRoleNow } from '../static-roles/rotate.ts';
import { getNextRotationMs } from './rotation-plan.ts';
import { ConcurrencyLimiter } from '@lockstep/net/concurrency-limiter';

/** Maximum concurrent test logins of one mount during a restore. */
const restoreLoginTestsInFlightMax = 8;

type DatabasePasswordTest = PasswordTest<Call, Decision<DatabaseFact>>;
type LoginResult = Awaited<ReturnType<DatabasePasswordTest['logIn']>>;
type Restore = MountRestore<Call, DatabaseFact>;

export async function restoreDatabaseMount(restore: Restore): Promise<void> {
  if ((await restore.current.keys({ prefix: connectionStoragePrefix, limit: 1 })).length === 0) return;
  const onSameServer = new Set<string>();
  const changed: { readonly saved: Connection; readonly current: Connection }[] = [];
  for (const saved of await listRecords(restore.saved, connectionStoragePrefix, findConnection)) {
    const current = findConnection(restore.current, saved.name);
    if (current === undefined || !isSameServer(saved, current)) continue;
    onSameServer.add(saved.name);
    // The restore loses the leases of the accounts that were created after the snapshot.
    await restore.write((state) => state.wake(orphanedAccountScanJobPrefix + saved.name, restore.restoredMs));
    if (isSameAccount(saved, current) && !hasSamePasswords(saved, current)) changed.push({ saved, current });
  }
  // The snapshot's password stays only if the database accepts it, as it does if it was restored too. If the database
  // is unreachable, the current password wins, because it has no other copy.
  const call = restore.createCall();
  const limiter = new ConcurrencyLimiter({ inFlightMax: restoreLoginTestsInFlightMax, queuedMax: changed.length });
  const results = await Promise.all(changed.map(({ saved }) => limiter.run(() => testConnection(call, saved))));
  for (const [at, { saved, current }] of changed.entries()) {
    if (results[at] === 'accepted') continue;
    const { password, nextPassword } = current;
    await restore.record({ type: 'connectionWritten', ...saved, password, nextPassword });
    restore.report('kept', `config/${saved.name}`);
  }
  for (const saved of await listRecords(restore.saved, staticRoleStoragePrefix, findStaticRole))
    if (onSameServer.has(saved.connection)) await keepStaticCredential(restore, saved);
}

/** Applications hold the current credential, so keeping it spares them a rotation. */
async function keepStaticCredential(restore: Restore, saved: StaticRole): Promise<void> {
  const role = findStaticRole(restore.current, saved.name);
  const identify = (one: StaticRole): string =>
    JSON.stringify([one.connection, one.username, one.secondUsername, one.credentialType]);
  if (role?.current === undefined || identify(role) !== identify(saved)) return;
  const { current, next } = role;
  if (isDeepStrictEqual([current, next], [saved.current, saved.next])) return;
  const sinceMs = Math.min(current.sinceMs, restore.restoredMs);
  const rotateAtMs = saved.isRotatedBySource ? role.rotateAtMs : getNextRotationMs(saved, sinceMs);
  await restore.record({ type: 'staticRoleWritten', ...saved, current: { ...current, sinceMs }, next, rotateAtMs });
}

export async function listPasswordTests(call: Call): Promise<readonly DatabasePasswordTest[]> {
  const connections = await listRecords(call.state, connectionStoragePrefix, findConnection);
  const roles = await listRecords(call.state, staticRoleStoragePrefix, findStaticRole);
  return [
    ...connections.map((connection) => ({
      path: `config/${connection.name}`,
      repair: "set a new password for its account in the database, and write it to the connection's field password",
      logIn: (during: Call) => testConnection(during, connection),
    })),
    ...roles
      .filter(({ credentialType }) => credentialType === 'password')
      .map((role) => ({
        path: `static-roles/${role.name}`,
        repair: `once its connection works, write to ${call.mount.path}rotate-role/${role.name}`,
        logIn: (during: Call) => testStaticRole(during, role),
        rotate: (during: Call) => rotateStaticRoleNow(during, role),
      })),
  ];
}

function isSameServer(a: Connection, b: Connection): boolean {
  return (
    a.pluginName === b.pluginName && isDeepStrictEqual(parseConnectionLogin(a).servers, parseConnectionLogin(b).servers)
  );
}

/** The password of another account must not be sent with the restored connection's username. */
function isSameAccount(a: Connection, b: Connection): boolean {
  return parseConnectionLogin(a).username === parseConnectionLogin(b).username;
}

function hasSamePasswords(a: Connection, b: Connection): boolean {
  const none = Buffer.of();
  return (['password', 'nextPassword'] as const).every((key) => Buffer.compare(a[key] ?? none, b[key] ?? none) === 0);
}

async function testConnection(call: Call, connection: Connection): Promise<LoginResult> {
  try {
    await verifyLogin(call, connection);
    return 'accepted';
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error;
    return error instanceof LoginRefused ? 'rejected' : 'unknown';
  }
}

async function testStaticRole(call: Call, role: StaticRole): Promise<LoginResult> {
  const result = await testStoredPasswords(call, role, call.signal);
  return result === 'accepted' || result === 'rejected' ? result : 'unknown';
}

async function listRecords<T>(
  state: Call['state'],
  prefix: string,
  find: (state: Call['state'], name: string) => T | undefined,
): Promise<readonly T[]> {
  const records = await mapYielding(await listAllNames(state, prefix), (name) => find(state, name));
  return records.filter((record) => record !== undefined);
}
