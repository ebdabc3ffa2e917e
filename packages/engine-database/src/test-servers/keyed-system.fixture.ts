import { sign, verify } from 'node:crypto';
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:https';
import { TLSSocket } from 'node:tls';
import type { KeyWithCertificate, TrialAuthority } from './trial-authority.fixture.ts';

/**
 * A fake passwordless system, like Snowflake. Clients log in by signing a challenge or presenting a certificate from
 * its CA.
 */
export interface KeyedSystem {
  readonly address: string;
  /** Each account's PEM public key or certificate subject, by username. */
  readonly accounts: ReadonlyMap<string, string>;
  readonly logsInByKey: (username: string, privateKey: string) => Promise<boolean>;
  readonly logsInByCertificate: (login: KeyWithCertificate) => Promise<boolean>;
  readonly stop: () => Promise<void>;
}

export async function startKeyedSystem(authority: TrialAuthority): Promise<KeyedSystem> {
  const accounts = new Map<string, string>();
  const { certificate: cert, key } = await authority.issue('system');
  const server = createServer({ cert, key, ca: authority.certificate, requestCert: true, rejectUnauthorized: false });
  let greetings = 0;
  server.on('request', (asked, answer) => {
    const [, command = '', name = '', value = ''] = (asked.url ?? '').split('/').map(decodeURIComponent);
    const known = accounts.get(name);
    const { socket } = asked;
    const isShown = socket instanceof TLSSocket && socket.authorized;
    const subject = isShown ? String(socket.getPeerCertificate().subject.CN) : '';
    if (command === 'greet') return void answer.end(String(greetings));
    if (command === 'sign') {
      const isRight =
        known !== undefined && verify('sha256', Buffer.from(`${greetings++}`), known, Buffer.from(value, 'base64'));
      answer.statusCode = isRight ? 200 : 403;
    } else if (command === 'show') answer.statusCode = accounts.get(subject) === `CN=${subject}` ? 200 : 403;
    else if (asked.headers.authorization !== 'admin-password') answer.statusCode = 401;
    else if (command === 'drop') accounts.delete(name);
    else accounts.set(name, value);
    answer.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = server.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const ask = async (
    path: string,
    login?: KeyWithCertificate,
  ): Promise<{ readonly status: number; readonly text: string }> => {
    const own = login === undefined ? {} : { cert: login.certificate, key: login.key };
    const agent = new Agent({ keepAlive: false });
    const asking = request({ host: 'localhost', port, path, ca: authority.certificate, agent, ...own });
    const [answer] = await once(asking.end(), 'response');
    return { status: answer.statusCode, text: (await answer.toArray()).join('') };
  };
  return {
    address: `localhost:${port}`,
    accounts,
    logsInByKey: async (username, privateKey) => {
      const proof = sign('sha256', Buffer.from((await ask('/greet')).text), privateKey).toString('base64');
      return (await ask(`/sign/${username}/${encodeURIComponent(proof)}`)).status === 200;
    },
    logsInByCertificate: async (login) => (await ask('/show', login)).status === 200,
    stop: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

/** Handler source for `buildFakePluginSource`: a Vault plugin that manages accounts on a `KeyAuthServer`. */
export const keyedPluginMethods: string = `(() => {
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
