// Example plugin for Ledger, a server with a line-based protocol. The server sends a nonce, and the client logs in with
// an HMAC of it, keyed by the password's hash. A role's statements are permissions, such as "read:orders".
import { createHash, createHmac } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import {
  defineDatabasePlugin,
  type DatabasePlugin,
  type PluginAccount,
  type PluginConnection,
} from '@lockstep/database-plugin/define';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';

export const plugin: DatabasePlugin = defineDatabasePlugin({
  verify: async (connection) => await withSession(connection, connection, async () => undefined),

  createUser: async (connection, { username, password, statements }) => {
    await withSession(connection, connection, async (send) => {
      await send(`ADD ${validateUsername(username)} ${deriveKey(password)}`);
      try {
        for (const permission of statements.flatMap((statement) => statement.trim().split(/\s+/)))
          await send(`GRANT ${username} ${permission}`);
      } catch (error) {
        await send(`DROP ${username}`);
        throw error;
      }
    });
  },

  changePassword: async (connection, { username, password }) => {
    await withSession(connection, connection, (send) =>
      send(`KEY ${validateUsername(username)} ${deriveKey(password)}`),
    );
  },

  dropUser: async (connection, { username }) => {
    await withSession(connection, connection, (send) => send(`DROP ${validateUsername(username)}`));
  },

  listUsers: async (connection) =>
    await withSession(connection, connection, async (send) => (await send('LIST')).split(' ')),

  canLogIn: async (connection, account) => {
    try {
      await withSession(connection, account, async () => undefined);
      return true;
    } catch (error) {
      if (error instanceof LoginRefused) return false;
      throw error;
    }
  },
});

type SendCommand = (command: string) => Promise<string>;

/** Logs in as `account`, runs `work` and disconnects. */
async function withSession<T>(
  { settings, signal, logStatement }: PluginConnection,
  account: PluginAccount,
  work: (send: SendCommand) => Promise<T>,
): Promise<T> {
  const { address } = settings;
  const [host = '', port] = typeof address === 'string' ? address.split(':') : [];
  if (host === '' || port === undefined) throw new Error('address must be host:port');
  const socket = connect({ host, port: Number(port), signal });
  const lines = readLines(socket);
  const readLine = async (): Promise<string> => {
    const { value, done } = await lines.next();
    if (done === true) throw new Error('the Ledger closed the connection');
    return value;
  };
  const sendRequest: SendCommand = async (command) => {
    // Mask derived keys, because they are sufficient to log in.
    logStatement(command.replace(/ [0-9a-f]{64}$/, ' ********'));
    socket.write(`${command}\n`);
    const response = await readLine();
    if (!response.startsWith('OK')) throw new Error(`the Ledger returned an error: ${response}`);
    return response.slice('OK '.length);
  };
  try {
    const nonce = (await readLine()).slice('HELLO '.length);
    const proof = createHmac('sha256', deriveKey(account.password)).update(nonce).digest('hex');
    socket.write(`LOGIN ${validateUsername(account.username)} ${proof}\n`);
    if ((await readLine()) !== 'OK') throw new LoginRefused(`the Ledger refused the login of "${account.username}"`);
    return await work(sendRequest);
  } finally {
    socket.destroy();
  }
}

async function* readLines(socket: Socket): AsyncGenerator<string, undefined> {
  let rest = '';
  for await (const piece of socket.setEncoding('utf8')) {
    const lines = (rest + String(piece)).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}

function deriveKey(password: string): string {
  return createHash('sha256').update(password).digest('hex');
}

/** Returns the username if it is safe to send. Spaces or newlines would allow command injection. */
function validateUsername(username: string): string {
  if (/^[\w.@-]+$/.test(username)) return username;
  throw new Error('Ledger usernames may contain only letters, digits, dots, dashes, underscores and @');
}
