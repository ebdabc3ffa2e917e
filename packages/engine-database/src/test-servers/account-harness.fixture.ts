import { randomBytes } from 'node:crypto';
import type { Reply } from '@lockstep/contract/engine';
import { type EngineHarness, type TryEngineOptions, tryEngine } from '@lockstep/contract/try-engine';
import { expect, onTestFinished } from 'vitest';
import { database } from '../engine.ts';

type RequestFields = { readonly [name: string]: unknown };

export interface Login {
  readonly user: string;
  readonly password: string;
}

/** A database engine with the connection `db`, the role `app` and the static role `fixed`. */
export interface AccountHarness extends EngineHarness {
  /** Writes the role and issues a credential. */
  readonly issue: (creation: string, revocation?: string) => Promise<Login>;
  readonly revokeAll: () => Promise<void>;
  readonly writeStaticRole: (username: string, fields?: RequestFields) => Promise<Reply>;
  readonly readStaticLogin: () => Promise<Login>;
}

/** Creates an engine that is closed when the current test ends. */
export async function createAccountHarness(
  connection: RequestFields,
  options: Partial<TryEngineOptions> = {},
): Promise<AccountHarness> {
  const engine = tryEngine(database, { random: randomBytes, startMs: Date.now(), ...options });
  onTestFinished(engine.close);
  await engine.request('write', 'config/db', { ...connection, allowed_roles: '*' });
  const readLogin = async (path: string): Promise<Login> => {
    const { username: user, password } = (await engine.request('read', path)).data ?? {};
    return typeof user === 'string' && typeof password === 'string' ? { user, password } : expect.unreachable();
  };
  return {
    ...engine,
    issue: async (creation, revocation = '') => {
      await engine.request('write', 'roles/app', {
        db_name: 'db',
        creation_statements: creation,
        revocation_statements: revocation,
      });
      return await readLogin('creds/app');
    },
    revokeAll: async () => {
      for (const lease of engine.leases()) await engine.revoke(lease);
    },
    writeStaticRole: (username, fields) =>
      engine.request('write', 'static-roles/fixed', { db_name: 'db', username, rotation_period: '1h', ...fields }),
    readStaticLogin: () => readLogin('static-creds/fixed'),
  };
}
