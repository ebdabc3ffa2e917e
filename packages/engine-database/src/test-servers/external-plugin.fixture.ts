// A database plugin for the server's lease tests. It manages accounts on a fake HTTP service. Each operation sends a
// `greet` request to simulate connecting, and then a `do` request.
import { defineDatabasePlugin, type DatabasePlugin, type PluginConnection } from '@lockstep/database-plugin/define';

export const plugin: DatabasePlugin = defineDatabasePlugin({
  verify: async () => undefined,
  createUser: async (connection, { username }) => {
    await call(connection, 'create', username);
  },
  changePassword: async () => undefined,
  extendUser: async (connection, { username }) => {
    await call(connection, 'renew', username);
  },
  dropUser: async (connection, { username, statements }) => {
    await call(connection, statements.includes('create') ? 'create' : 'revoke', username);
  },
  listUsers: async (connection) => (await call(connection, 'list', 'all')).split(' '),
  canLogIn: async () => true,
});

async function call({ settings, signal }: PluginConnection, operation: string, username: string): Promise<string> {
  const { address } = settings;
  if (typeof address !== 'string') throw new Error('the connection has no address');
  let response = '';
  for (const phase of ['greet', 'do']) {
    const url = `${address}/${phase}/${operation}/${username}/${process.ppid}`;
    response = await (await fetch(url, { method: 'POST', signal })).text();
  }
  return response;
}
