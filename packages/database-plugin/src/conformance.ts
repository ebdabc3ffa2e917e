// Conformance checks that every database implementation must pass, whether built in or a plugin.
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import type { ConnectionDetails, Database, DatabaseKind } from './database.ts';
import { LoginRefused } from './login-refused.ts';

/** The database implementation and test server that the conformance checks run against. */
export interface ConformanceSubject {
  readonly kind: DatabaseKind;
  /** Connection details of a real server, with an administrator that can create accounts. */
  readonly details: ConnectionDetails;
  /** Statements that create an account able to log in. */
  readonly creationStatements: readonly string[];
  /** Statements that the server rejects. They run after `creationStatements` to test rollback. */
  readonly brokenStatements: readonly string[];
  /** Whether the implementation ignores all statements but the first, as Vault's Redis plugin does. */
  readonly readsOneStatement?: boolean;
  /** Generates a unique username that the server accepts. */
  readonly drawUsername: () => string;
}

/** One conformance check, usable with any test framework. */
export interface ConformanceCheck {
  /** Description of the expected behavior, suitable as a test name. */
  readonly name: string;
  /** Runs the check. Rejects if it fails. */
  readonly run: () => Promise<void>;
}

const deadlineMs = 60_000;

/**
 * Creates the conformance checks, which `lockstep plugin check` also runs. They create and drop accounts, so use a test
 * server.
 *
 * @param subject - Called at the start of each check, so the server can be started in a setup hook.
 * @returns Independent checks. Each opens and closes its own `Database`.
 * @example
 * ```ts
 * const checks = createConformanceChecks(() => ({
 *   kind,
 *   details: { fields: { address: '127.0.0.1:7070', username: 'admin' }, password: Secret.fromText('change-me') },
 *   creationStatements: ['read:orders'],
 *   brokenStatements: ['no-such-right'],
 *   generateUsername: () => `v-${randomBytes(10).toString('hex')}`,
 * }));
 * for (const { name, run } of checks) test(name, run);
 * ```
 */
export function conformanceChecks(subject: () => ConformanceSubject): readonly ConformanceCheck[] {
  return Object.entries(checks).map(([name, check]) => ({
    name,
    run: async () => {
      const of = subject();
      const database = of.kind.open(of.details);
      try {
        await check(new Trial(of, database));
      } finally {
        await database.close();
      }
    },
  }));
}

class Trial {
  readonly subject: ConformanceSubject;
  readonly database: Database;

  constructor(subject: ConformanceSubject, database: Database) {
    this.subject = subject;
    this.database = database;
  }

  get signal(): AbortSignal {
    return AbortSignal.timeout(deadlineMs);
  }

  /** Creates the account and returns it with its actual username, which some plugins choose themselves. */
  async create(account: Account, statements = this.subject.creationStatements): Promise<Account> {
    const named = await this.database.createUser(
      {
        username: account.username,
        credential: { type: 'password', password: account.password },
        expiresMs: account.expiresMs,
        statements,
        rollbackStatements: [],
      },
      this.signal,
    );
    return typeof named === 'string' ? { ...account, username: named } : account;
  }

  async drop({ username }: Pick<Account, 'username'>): Promise<void> {
    await this.database.dropUser({ username, statements: [] }, this.signal);
  }

  async canLogIn(account: Account, password = account.password): Promise<boolean> {
    return await this.database.canLogIn({ username: account.username, password }, this.signal);
  }

  account(password: string): Account {
    const username = this.subject.drawUsername();
    return { username, password: Secret.fromText(password), expiresMs: farFutureMs };
  }
}

interface Account {
  readonly username: string;
  readonly password: Secret;
  readonly expiresMs: number;
}

/** A fixed expiry in the year 2100, so that the checks need no clock. */
const farFutureMs = 4_102_444_800_000;

function require(claim: boolean, otherwise: string): void {
  if (!claim) throw new Error(otherwise);
}

async function errorOf(work: Promise<unknown>): Promise<LockstepError> {
  try {
    await work;
  } catch (error) {
    if (error instanceof LockstepError) return error;
    throw new Error('failures must be reported as a LockstepError', { cause: error });
  }
  throw new Error('expected the call to fail');
}

const checks: { readonly [claim: string]: (trial: Trial) => Promise<void> } = {
  'the administrator can log in': async ({ database, signal }) => database.verify(signal),

  'a wrong administrator password is reported without being revealed': async ({ subject, signal }) => {
    const wrong = subject.kind.open({ ...subject.details, password: Secret.fromText('not-the-password') });
    try {
      const error = await errorOf(wrong.verify(signal));
      require(error instanceof LoginRefused, `expected LoginRefused, got: ${error.message}`);
      require(!error.message.includes('not-the-password'), 'the error message contains the password');
    } finally {
      await wrong.close();
    }
  },

  'an account can log in only with its password and only until it is dropped': async (trial) => {
    const account = await trial.create(trial.account('Right-password-1'));
    require(await trial.canLogIn(account), 'the created account cannot log in');
    require(!(await trial.canLogIn(account, Secret.fromText('Wrong-password-1'))), 'a wrong password was accepted');
    await trial.drop(account);
    require(!(await trial.canLogIn(account)), 'the dropped account can still log in');
  },

  'listUsers includes an account until it is dropped': async (trial) => {
    const { listUsers } = trial.database;
    if (listUsers === undefined) return;
    const account = trial.account('Right-password-1');
    const username = `${account.username}${'x'.repeat(20)}`;
    const list = async (): Promise<readonly string[]> => await listUsers.call(trial.database, trial.signal);
    await trial.create({ ...account, username });
    require((await list()).includes(username), 'the created account is not listed');
    await trial.drop({ username });
    require(!(await list()).includes(username), 'the dropped account is still listed');
  },

  'dropping a nonexistent account succeeds': async (trial) => {
    await trial.drop({ username: trial.subject.drawUsername() });
  },

  'a password change replaces the old password and is idempotent': async (trial) => {
    const account = await trial.create(trial.account('First-password-1'));
    const password = Secret.fromText('Second-password-2');
    for (const _ of [1, 2]) {
      const changed = {
        username: account.username,
        credential: { type: 'password', password },
        statements: [],
      } as const;
      await trial.database.changeUser(changed, trial.signal);
      require(await trial.canLogIn(account, password), 'the new password does not work');
      require(!(await trial.canLogIn(account)), 'the old password still works');
    }
    await trial.drop(account);
  },

  'a renewed account can still log in': async (trial) => {
    const account = await trial.create(trial.account('Right-password-1'));
    const { username, expiresMs } = account;
    await trial.database.extendUser({ username, expiresMs: expiresMs + 1_000, statements: [] }, trial.signal);
    require(await trial.canLogIn(account), 'the renewed account cannot log in');
    await trial.drop(account);
  },

  'a failed statement leaves no account and does not reveal the password': async (trial) => {
    const account = trial.account('Unlucky-password-1');
    const { creationStatements, brokenStatements, readsOneStatement = false } = trial.subject;
    const statements = readsOneStatement ? brokenStatements : [...creationStatements, ...brokenStatements];
    const error = await errorOf(trial.create(account, statements));
    require(!error.message.includes('Unlucky'), `the error message contains the password: ${error.message}`);
    require(!(await trial.canLogIn(account)), 'a partially created account was left behind');
  },

  'a password may contain any printable character': async (trial) => {
    const account = await trial.create(trial.account(` !"#$%&'()*+,-./0:;<=>?@A[\\]^_\`a{|}~`));
    require(await trial.canLogIn(account), 'the account cannot log in with the given password');
    await trial.drop(account);
  },

  'twenty accounts can be created concurrently': async (trial) => {
    const drawn = Array.from({ length: 20 }, () => trial.account('Right-password-1'));
    const accounts = await Promise.all(drawn.map((account) => trial.create(account)));
    require((await Promise.all(accounts.map((account) => trial.canLogIn(account)))).every(Boolean), 'at least one account cannot log in');
    await Promise.all(accounts.map((account) => trial.drop(account)));
  },

  'an aborted call fails with unavailable': async ({ database }) => {
    const error = await errorOf(database.verify(AbortSignal.abort()));
    require(error.code === 'unavailable', `the code must be unavailable, not ${error.code}`);
  },
};
