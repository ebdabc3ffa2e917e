import { randomBytes } from 'node:crypto';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished } from 'vitest';
import { database } from '../engine.ts';

/** Rejects unless the account can log in. */
type LogIn = (username: string, password: string) => Promise<void>;

/**
 * Creates an engine with the connection `db` and the role `app`, and closes it after the test. In this engine, a
 * password policy's name is also its charset.
 */
export async function configureEngine(connection: object, role: object): Promise<EngineHarness> {
  const engine = tryEngine(database, {
    random: randomBytes,
    startMs: Date.now(),
    passwordPolicy: (name) => ({
      length: 24,
      charsets: Array.from(name, (characters) => ({ characters, minCount: 1 })),
    }),
  });
  onTestFinished(() => engine.close());
  await engine.request('write', 'config/db', { allowed_roles: '*', ...connection });
  await engine.request('write', 'roles/app', { db_name: 'db', default_ttl: '1h', ...role });
  return engine;
}

/** Reads `creds/app`, or another path that returns credentials. */
export async function readCredentials(
  engine: EngineHarness,
  path = 'creds/app',
): Promise<readonly [username: string, password: string]> {
  const { username, password } = (await engine.request('read', path)).data ?? {};
  return typeof username === 'string' && typeof password === 'string' ? [username, password] : expect.unreachable();
}

/**
 * Issues an account, then renews and revokes its lease. Checks that the account can log in only until it is revoked.
 */
export async function checkCredentialLifecycle(engine: EngineHarness, logIn: LogIn): Promise<void> {
  const credentials = await readCredentials(engine);
  for (const lease of engine.leases()) await engine.renew(lease, 7_200);
  await logIn(...credentials);
  for (const lease of engine.leases()) await engine.revoke(lease);
  await expect(logIn(...credentials)).rejects.toThrow(/authentication failed|Access denied|WRONGPASS/);
}
