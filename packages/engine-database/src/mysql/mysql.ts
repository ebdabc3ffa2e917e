import { LockstepError } from '@lockstep/contract/errors';
import type {
  ChangedUser,
  ConnectionDetails,
  Credential,
  Database,
  DatabaseKind,
  DroppedUser,
  ExtendedUser,
  NewUser,
  Told,
} from '@lockstep/database-plugin/database';
import { checkTlsCertificates, checkTlsKey } from '@lockstep/x509/untrusted-key';
import { booleanDetail, poolSize, textDetail } from '../connections/detail-fields.ts';
import { bindStatement, quoteText, splitStatements, type StatementValues } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import { serverAddress } from './server-address.ts';
import { Sessions } from './sessions.ts';

export const mysql: DatabaseKind = {
  names: ['mysql-database-plugin', 'mysql-aurora-database-plugin', 'mysql-rds-database-plugin'],
  credentialTypes: ['password', 'client_certificate'],
  // Shorter words than Vault has there: what is random would be cut off, and the accounts could not be told from others' any more.
  usernameTemplate:
    '{{ printf "v-%s-%s-%s" (.DisplayName | truncate 4) (.RoleName | truncate 4) (random 20) | truncate 32 }}',
  // MariaDB's; MySQL itself refuses what is longer than 32.
  usernameLengthMax: 80,
  open: (details, told) => new MysqlDatabase(details, told),
};

/** For servers from before 5.7.8, whose names are short: too short to be told from others'. */
export const legacyMysql: DatabaseKind = {
  ...mysql,
  names: ['mysql-legacy-database-plugin'],
  usernameTemplate: '{{ printf "v-%s-%s-%s" (.RoleName | truncate 4) (random 20) (unix_time) | truncate 16 }}',
  usernameLengthMax: 16,
};

class MysqlDatabase implements Database {
  readonly #sessions: Sessions;

  constructor({ fields, password }: ConnectionDetails, told: Told | undefined) {
    const login = { username: textDetail(fields, 'username'), password: password?.revealText() ?? '' };
    const address = serverAddress(textDetail(fields, 'connection_url'), login, {
      ca: checkTlsCertificates(textDetail(fields, 'tls_ca'), 'tls_ca'),
      certificateKey: checkTlsKey(textDetail(fields, 'tls_certificate_key'), 'tls_certificate_key'),
      serverName: textDetail(fields, 'tls_server_name'),
      isUnverified: booleanDetail(fields, 'tls_skip_verify'),
    });
    this.#sessions = new Sessions(address, poolSize(fields), told);
  }

  async verify(signal: AbortSignal): Promise<void> {
    await this.#sessions.use(signal, async (connection) => void (await connection.query('SELECT 1')));
  }

  /** The server can't undo what has made an account: where a statement fails, the account is dropped again. */
  async createUser(user: NewUser, signal: AbortSignal): Promise<void> {
    const { username, credential, statements, rollbackStatements } = user;
    if (statements.length === 0) throw new LockstepError('failed-precondition', 'empty creation statements');
    const values = { ...namesOf(username), expiration: timeText(user.expiresMs) };
    try {
      await this.#run(signal, { statements, credential, values });
    } catch (error) {
      // Where that fails too the lease is ended, and the account with it.
      await this.dropUser({ username, statements: rollbackStatements }, signal).catch(() => undefined);
      throw error;
    }
  }

  async changeUser({ username, credential, statements }: ChangedUser, signal: AbortSignal): Promise<void> {
    const values = namesOf(username);
    if (statements.length > 0) return await this.#run(signal, { statements, credential, values });
    await this.#sessions.use(
      signal,
      async (connection) => {
        for (const account of await accountsOf(connection, username))
          await connection.query(`ALTER USER ${account} IDENTIFIED BY ${quoteText(passwordOf(credential), 'mysql')}`);
      },
      [passwordOf(credential)],
    );
  }

  /** Accounts have no end here but their lease's; statements may set one. */
  async extendUser({ username, expiresMs, statements }: ExtendedUser, signal: AbortSignal): Promise<void> {
    if (statements.length === 0) return;
    const values = { ...namesOf(username), expiration: timeText(expiresMs) };
    await this.#run(signal, { statements, credential: undefined, values });
  }

  async dropUser({ username, statements }: DroppedUser, signal: AbortSignal): Promise<void> {
    if (statements.length > 0)
      return await this.#run(signal, { statements, credential: undefined, values: namesOf(username) });
    await this.#sessions.use(signal, async (connection) => {
      for (const account of await accountsOf(connection, username))
        await connection.query(`DROP USER IF EXISTS ${account}`);
      await endSessions(connection, username);
    });
  }

  async listUsers(signal: AbortSignal): Promise<readonly string[]> {
    const rows = await this.#sessions.use(signal, (connection) =>
      connection.query(
        `SELECT DISTINCT GRANTEE AS account FROM information_schema.USER_PRIVILEGES WHERE GRANTEE REGEXP '[A-Za-z0-9]{20}'`,
      ),
    );
    return rows.map(({ account }) => String(account).replace(/^'(.*)'@'[^']*'$/s, '$1'));
  }

  async canLogIn(account: Parameters<Database['canLogIn']>[0], signal: AbortSignal): Promise<boolean> {
    const { username } = account;
    const login = { user: username, password: account.password.revealText() };
    if (await this.#sessions.canLogIn(login, signal)) return true;
    // The server says the same of a wrong password and of a machine that the account may not come from.
    const hosts = await this.#sessions.use(signal, (connection) => hostsOf(connection, username));
    if (hosts.length === 0 || hosts.includes('%')) return false;
    throw new LockstepError(
      'failed-precondition',
      `"${username}" may log in from ${hosts.join(', ')} only, so it can't be told from here whether it can`,
    );
  }

  async close(): Promise<void> {
    this.#sessions.close();
  }

  async #run(
    signal: AbortSignal,
    of: {
      readonly statements: readonly string[];
      readonly credential: Credential | undefined;
      readonly values: StatementValues;
    },
  ): Promise<void> {
    const { credential } = of;
    const password = credential?.type === 'password' ? credential.password.revealText() : undefined;
    const subject = credential?.type === 'client_certificate' ? { subject: credential.subject } : {};
    const values = { ...of.values, ...subject, ...(password === undefined ? {} : { password }) };
    const bound = of.statements
      .flatMap((text) => splitStatements(text, 'mysql'))
      .map((statement) => bindStatement(statement, values, 'mysql'));
    await this.#sessions.use(
      signal,
      async (connection) => {
        for (const statement of bound) await connection.query(statement);
      },
      [password ?? ''],
    );
  }
}

function passwordOf(credential: Credential): string {
  if (credential.type === 'password') return credential.password.revealText();
  throw new LockstepError('failed-precondition', 'accounts of MySQL have passwords only');
}

function namesOf(username: string): StatementValues {
  return { name: username, username };
}

function timeText(ms: number): string {
  return new Date(ms).toISOString().slice(0, 19).replace('T', ' ');
}

/** Who may not see them knows that of any host. */
async function accountsOf(connection: SqlSession, username: string): Promise<readonly string[]> {
  const hosts = await hostsOf(connection, username);
  return (hosts.length === 0 ? ['%'] : hosts).map(
    (host) => `${quoteText(username, 'mysql')}@${quoteText(host, 'mysql')}`,
  );
}

/** One name may have an account for each host that it comes from. */
async function hostsOf(connection: SqlSession, username: string): Promise<readonly string[]> {
  const rows = await connection.query(
    `SELECT DISTINCT GRANTEE AS account FROM information_schema.USER_PRIVILEGES WHERE LEFT(GRANTEE, ?) = ?`,
    [Array.from(username).length + 3, `'${username}'@`],
  );
  return rows.map(({ account }) => String(account).slice(username.length + 4, -1));
}

/** Dropping an account leaves its sessions open. Whoever may not see or end them leaves them to end by themselves. */
async function endSessions(connection: SqlSession, username: string): Promise<void> {
  const rows = await connection.query('SELECT ID AS id FROM information_schema.PROCESSLIST WHERE USER = ?', [username]);
  for (const { id } of rows) {
    try {
      await connection.query(`KILL ${Number(id)}`);
    } catch (error) {
      const isGone = error instanceof Error && 'errno' in error && [1094, 1095, 1227].includes(Number(error.errno));
      if (!isGone) throw error;
    }
  }
}
