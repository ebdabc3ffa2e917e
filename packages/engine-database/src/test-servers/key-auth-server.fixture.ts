import { sign, verify } from 'node:crypto';
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:https';
import { TLSSocket } from 'node:tls';
import type { KeyWithCertificate, TestCa } from './test-ca.fixture.ts';

/**
 * A fake passwordless system, like Snowflake. Clients log in by signing a challenge or presenting a certificate from
 * its CA.
 */
export interface FakePasswordlessServer {
  readonly address: string;
  /** Each account's PEM public key or certificate subject, by username. */
  readonly accounts: ReadonlyMap<string, string>;
  readonly canLogInWithKey: (username: string, privateKey: string) => Promise<boolean>;
  readonly canLogInWithCertificate: (login: KeyWithCertificate) => Promise<boolean>;
  readonly stop: () => Promise<void>;
}

export async function startFakePasswordlessServer(ca: TestCa): Promise<FakePasswordlessServer> {
  const accounts = new Map<string, string>();
  const { certificate: cert, key } = await ca.issue('system');
  const server = createServer({ cert, key, ca: ca.certificate, requestCert: true, rejectUnauthorized: false });
  let challenge = 0;
  server.on('request', (incoming, response) => {
    const [, command = '', name = '', value = ''] = (incoming.url ?? '').split('/').map(decodeURIComponent);
    const publicKey = accounts.get(name);
    const { socket } = incoming;
    const isAuthorized = socket instanceof TLSSocket && socket.authorized;
    const subject = isAuthorized ? String(socket.getPeerCertificate().subject.CN) : '';
    if (command === 'greet') return void response.end(String(challenge));
    if (command === 'sign') {
      const isValid =
        publicKey !== undefined &&
        verify('sha256', Buffer.from(`${challenge++}`), publicKey, Buffer.from(value, 'base64'));
      response.statusCode = isValid ? 200 : 403;
    } else if (command === 'show') response.statusCode = accounts.get(subject) === `CN=${subject}` ? 200 : 403;
    else if (incoming.headers.authorization !== 'admin-password') response.statusCode = 401;
    else if (command === 'drop') accounts.delete(name);
    else accounts.set(name, value);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const send = async (
    path: string,
    login?: KeyWithCertificate,
  ): Promise<{ readonly status: number; readonly text: string }> => {
    const clientTls = login === undefined ? {} : { cert: login.certificate, key: login.key };
    const agent = new Agent({ keepAlive: false });
    const outgoing = request({ host: 'localhost', port, path, ca: ca.certificate, agent, ...clientTls });
    const [response] = await once(outgoing.end(), 'response');
    return { status: response.statusCode, text: (await response.toArray()).join('') };
  };
  return {
    address: `localhost:${port}`,
    accounts,
    canLogInWithKey: async (username, privateKey) => {
      const proof = sign('sha256', Buffer.from((await send('/greet')).text), privateKey).toString('base64');
      return (await send(`/sign/${username}/${encodeURIComponent(proof)}`)).status === 200;
    },
    canLogInWithCertificate: async (login) => (await send('/show', login)).status === 200,
    stop: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

/**
 * JavaScript source of a fake Vault plugin's methods, for `buildFakePluginSource`. The plugin manages accounts on a
 * `FakePasswordlessServer`.
 */
export const passwordlessPluginSource: string = `(() => {
  const messages = import(${JSON.stringify(import.meta.resolve('@lockstep/database-plugin/vault/messages'))});
  let config = '';
  const ask = (path) => new Promise((resolve, reject) => {
    const [, address] = /(localhost:\\d+)/.exec(config);
    const headers = { authorization: /admin-password/.exec(config)?.[0] ?? 'none' };
    require('https').request('https://' + address + path, { rejectUnauthorized: false, headers, agent: false }, (answer) => {
      answer.resume();
      if (answer.statusCode === 200) resolve();
      else reject(new Error('the system answers ' + answer.statusCode));
    }).on('error', reject).end();
  });
  const method = (name, run) => async (request, reply, done) => {
    try {
      const { request: asked, reply: answer } = (await messages)[name];
      reply(answer.encode((await run(asked.decode(request))) ?? {}));
    } catch (error) {
      done({ code: 13, details: error.message });
    }
  };
  const put = (username, proof) => ask('/put/' + username + '/' + encodeURIComponent(proof));
  return {
    Initialize: (request, reply) => { config = String(request); reply(Buffer.alloc(0)); },
    NewUser: method('newUser', async ({ name, publicKey, subject }) => {
      await put(name.roleName, subject || Buffer.from(publicKey).toString());
      return { username: name.roleName };
    }),
    UpdateUser: method('updateUser', async ({ username, publicKey }) => {
      if (publicKey !== undefined) await put(username, Buffer.from(publicKey.key).toString());
    }),
    DeleteUser: method('deleteUser', ({ username }) => ask('/drop/' + username)),
  };
})()`;
