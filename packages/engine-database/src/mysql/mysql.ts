import { LockstepError } from '@lockstep/contract/errors';
import type {
  ChangeUserParams,
  ConnectionDetails,
  Credential,
  Database,
  DatabaseKind,
  DropUserParams,
  ExtendUserParams,
  CreateUserParams,
  StatementLogger,
} from '@lockstep/database-plugin/database';
import { checkTlsCertificates, checkTlsPrivateKey } from '@lockstep/x509/untrusted-key';
import { readBooleanSetting, parsePoolLimits, readStringSetting } from '../connections/detail-fields.ts';
import { bindStatement, quoteLiteral, splitStatements, type StatementValues } from '../statements/bind-statement.ts';
import type { SqlSession } from '../statements/sql-session.ts';
import { parseConnectionUrl } from './server-address.ts';
import { MysqlSessionPool } from './sessions.ts';

export const mysql: DatabaseKind = {
  names: ['mysql-database-plugin', 'mysql-aurora-database-plugin', 'mysql-rds-database-plugin'],
  credentialTypes: ['password', 'client_certificate'],
  // Truncate the display and role names more than Vault does, to leave room for all 20 random characters. Lockstep uses
  // those characters to recognize the accounts that it created.
  usernameTemplate:
    '{{ printf "v-%s-%s-%s" (.DisplayName | truncate 4) (.RoleName | truncate 4) (random 20) | truncate 32 }}',
  // This is MariaDB's limit. MySQL rejects names longer than 32 characters.
  usernameLengthMax: 80,
  open: (details, logStatement) => new MysqlDatabase(details, logStatement),
};

/**
 * MySQL before 5.7.8. Lockstep cannot detect orphaned accounts there, because usernames are too short to hold
 * Lockstep's ownership tag.
 */
export const legacyMysql: DatabaseKind = {
  ...mysql,
  names: ['mysql-legacy-database-plugin'],
  usernameTemplate: '{{ printf "v-%s-%s-%s" (.RoleName | truncate 4) (random 20) (unix_time) | truncate 16 }}',
  usernameLengthMax: 16,
};

class MysqlDatabase implements Database {
  readonly #sessions: MysqlSessionPool;

  constructor({ fields, password }: ConnectionDetails, logStatement: StatementLogger | undefined) {
    const login = { username: readStringSetting(fields, 'username'), password: password?.revealText() ?? '' };
    const address = parseConnectionUrl(readStringSetting(fields, 'connection_url'), login, {
      ca: checkTlsCertificates(readStringSetting(fields, 'tls_ca'), 'tls_ca'),
      certificateKey: checkTlsPrivateKey(readStringSetting(fields, 'tls_certificate_key'), 'tls_certificate_key'),
      serverName: readStringSetting(fields, 'tls_server_name'),
      isUnverified: readBooleanSetting(fields, 'tls_skip_verify'),
    });
    this.#sessions = new MysqlSessionPool(address, parsePoolLimits(fields), logStatement);
  }

  async verify(signal: AbortSignal): Promise<void> {
    await this.#sessions.use(signal, async (connection) => void (await connection.query('SELECT 1')));
  }

  /** Creates an account, and drops it if a statement fails, because MySQL cannot roll back account creation. */
  async createUser(user: CreateUserParams, signal: AbortSignal): Promise<void> {
    const { username, credential, statements, rollbackStatements } = user;
    if (statements.length === 0) throw new LockstepError('failed-precondition', 'empty creation statements');
    const values = { ...buildUsernameValues(username), expiration: formatTimestamp(user.expiresMs) };
    try {
      await this.#run(signal, { statements, credential, values });
    } catch (error) {
      // Ignore a failure to drop the account. It will be dropped when its lease is revoked.
      await this.dropUser({ username, statements: rollbackStatements }, signal).catch(() => undefined);
      throw error;
    }
  }

  async changeUser({ username, credential, statements }: ChangeUserParams, signal: AbortSignal): Promise<void> {
    const values = buildUsernameValues(username);
    if (statements.length > 0) return await this.#run(signal, { statements, credential, values });
    await this.#sessions.use(
      signal,
      async (connection) => {
        for (const account of await listAccounts(connection, username))
          await connection.query(
            `ALTER USER ${account} IDENTIFIED BY ${quoteLiteral(revealPassword(credential), 'mysql')}`,
          );
      },
      [revealPassword(credential)],
    );
  }

  /** Runs the renew statements, if any. MySQL accounts do not expire by default. */
  async extendUser({ username, expiresMs, statements }: ExtendUserParams, signal: AbortSignal): Promise<void> {
    if (statements.length === 0) return;
    const values = { ...buildUsernameValues(username), expiration: formatTimestamp(expiresMs) };
    await this.#run(signal, { statements, credential: undefined, values });
  }

  async dropUser({ username, statements }: DropUserParams, signal: AbortSignal): Promise<void> {
    if (statements.length > 0)
      return await this.#run(signal, { statements, credential: undefined, values: buildUsernameValues(username) });
    await this.#sessions.use(signal, async (connection) => {
      for (const account of await listAccounts(connection, username))
        await connection.query(`DROP USER IF EXISTS ${account}`);
      await killSessions(connection, username);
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
    // Check whether the account is restricted to certain hosts. MySQL returns the same error for a disallowed host as
    // for a wrong password.
    const hosts = await this.#sessions.use(signal, (connection) => listHosts(connection, username));
    if (hosts.length === 0 || hosts.includes('%')) return false;
    throw new LockstepError(
      'failed-precondition',
      `cannot verify the login of "${username}": it may log in only from ${hosts.join(', ')}`,
    );
  }

  async close(): Promise<void> {
    this.#sessions.close();
  }

  async #run(
    signal: AbortSignal,
    options: {
      readonly statements: readonly string[];
      readonly credential: Credential | undefined;
      readonly values: StatementValues;
    },
  ): Promise<void> {
    const { credential } = options;
    const password = credential?.type === 'password' ? credential.password.revealText() : undefined;
    const subject = credential?.type === 'client_certificate' ? { subject: credential.subject } : {};
    const values = { ...options.values, ...subject, ...(password === undefined ? {} : { password }) };
    const bound = options.statements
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

function revealPassword(credential: Credential): string {
  if (credential.type === 'password') return credential.password.revealText();
  throw new LockstepError('failed-precondition', 'only passwords of MySQL accounts can be changed');
}

function buildUsernameValues(username: string): StatementValues {
  return { name: username, username };
}

function formatTimestamp(ms: number): string {
  return new Date(ms).toISOString().slice(0, 19).replace('T', ' ');
}

/** Returns the quoted `'user'@'host'` accounts for a username. Falls back to `'user'@'%'` if no account is visible. */
async function listAccounts(connection: SqlSession, username: string): Promise<readonly string[]> {
  const hosts = await listHosts(connection, username);
  return (hosts.length === 0 ? ['%'] : hosts).map(
    (host) => `${quoteLiteral(username, 'mysql')}@${quoteLiteral(host, 'mysql')}`,
  );
}

/** Returns the hosts for which the username has an account. */
async function listHosts(connection: SqlSession, username: string): Promise<readonly string[]> {
  const rows = await connection.query(
    `SELECT DISTINCT GRANTEE AS account FROM information_schema.USER_PRIVILEGES WHERE LEFT(GRANTEE, ?) = ?`,
    [Array.from(username).length + 3, `'${username}'@`],
  );
  return rows.map(({ account }) => String(account).slice(username.length + 4, -1));
}

/** Kills the user's sessions, which DROP USER leaves open. Skips those that the administrator may not see or kill. */
async function killSessions(connection: SqlSession, username: string): Promise<void> {
  const rows = await connection.query('SELECT ID AS id FROM information_schema.PROCESSLIST WHERE USER = ?', [username]);
  for (const { id } of rows) {
    try {
      await connection.query(`KILL ${Number(id)}`);
    } catch (error) {
      const isIgnorable =
        error instanceof Error && 'errno' in error && [1094, 1095, 1227].includes(Number(error.errno));
      if (!isIgnorable) throw error;
    }
  }
}
