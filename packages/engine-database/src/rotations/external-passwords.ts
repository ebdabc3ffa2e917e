// Keeps a connection's password across a restore, and tests the stored passwords afterwards.
// See "Passwords after a restore" in docs/reference/snapshots.md.
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { ExternalPasswords, PasswordTest } from '@lockstep/contract/external-passwords';
import { mapYielding } from '@lockstep/contract/work-budget';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { parseConnectionLogin } from '../connections/connection-login.ts';
import { findConnection } from '../connections/find-connection.ts';
import { verifyLogin, withDatabase } from '../connections/open-databases.ts';
import type { Connection, DatabaseFact, StaticRole } from '../facts.generated.ts';
import { connectionStoragePrefix, staticRoleStoragePrefix } from '../keys.ts';
import { namesPerListResponseMax } from '../limits.ts';
import { findStaticRole } from '../roles/find-role.ts';
import { testLogin } from '../static-roles/login-check.ts';

type LoginResult = Awaited<ReturnType<PasswordTest<Call>['logIn']>>;

/** Only a connection's password is captured. With it, a rotation gives a static role a new one. */
export const externalPasswords: ExternalPasswords<Call, DatabaseFact> = {
  capture: async (call) =>
    (await listRecords(call, connectionStoragePrefix, findConnection)).map((latest) => ({
      path: `config/${latest.name}`,
      carry: (restored) => carryPassword(restored, latest),
    })),

  listTests: async (call) => {
    const connections = await listRecords(call, connectionStoragePrefix, findConnection);
    const roles = await listRecords(call, staticRoleStoragePrefix, findStaticRole);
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
          repair: `after lockstep lease resume, write to ${call.mount.path}rotate-role/${role.name}`,
          logIn: (during: Call) => testStaticRole(during, role),
        })),
    ];
  },
};

/**
 * The snapshot's password stays only if the database accepts it, as it does if it was restored too. If the database is
 * unreachable, the latest password wins, because it has no other copy.
 */
async function carryPassword(call: Call, latest: Connection): Promise<readonly DatabaseFact[]> {
  const restored = findConnection(call.state, latest.name);
  if (restored === undefined || !isSameAccount(restored, latest) || hasSamePasswords(restored, latest)) return [];
  if ((await testConnection(call, restored)) === 'accepted') return [];
  return [{ type: 'connectionWritten', ...restored, password: latest.password, nextPassword: latest.nextPassword }];
}

/** The password of another account or server must not reach the restored connection's server. */
function isSameAccount(a: Connection, b: Connection): boolean {
  const identify = (connection: Connection): string => {
    const { username, servers } = parseConnectionLogin(connection);
    return JSON.stringify([connection.pluginName, username, servers]);
  };
  return identify(a) === identify(b);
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

/** During an unfinished rotation, either password may be the right one. */
async function testStaticRole(call: Call, role: StaticRole): Promise<LoginResult> {
  const connection = findConnection(call.state, role.connection);
  if (connection === undefined) return 'unknown';
  try {
    return await withDatabase(call, connection, async (database) => {
      const result = await testLogin(database, role.current, call.signal);
      if (result === 'accepted' || (await testLogin(database, role.next, call.signal)) === 'accepted')
        return 'accepted';
      return result === 'rejected' ? 'rejected' : 'unknown';
    });
  } catch (error) {
    if (error instanceof LockstepError) return 'unknown';
    throw error;
  }
}

async function listRecords<T>(
  { state }: Call,
  prefix: string,
  find: (state: Call['state'], name: string) => T | undefined,
): Promise<readonly T[]> {
  const keys = await state.keys({ prefix, limit: namesPerListResponseMax });
  const records = await mapYielding(keys, (key) => find(state, key.slice(prefix.length)));
  return records.filter((record) => record !== undefined);
}
