// Attacks on a plugin mount by anonymous clients, holders of revoked credentials, tenants and the catalog's writers.
import type { ScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../support/cluster/test-node.ts';
import { Client, createCsr, setUpFleet } from '../containment/fleet.fixture.ts';
import { countPoints, createToken, PluginDirectory, waitForPoint } from './scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
let node: TestNode;
let root: Client;
let anonymous: Client;
let plugin: ScriptedPlugin;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true, settings: directory.settings });
  root = new Client({ node });
  anonymous = root.with({ token: '' });
  await setUpFleet(root);
  plugin = await directory.mount(node, 'corp', { type: 'auth' });
  await root.ask('sys/auth/corp/tune', {
    user_lockout_config: { lockout_threshold: '2' },
    passthrough_request_headers: ['X-Assertion'],
  });
});

afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

const tryLogin = async (client: Client, name: string, body: JsonFields = {}): Promise<number> =>
  (await client.send(`auth/corp/login/${name}`, { password: 'correct', ...body })).status;

/** Holds a point until the returned function is called or the test ends. */
function hold(point: string): () => void {
  const release = plugin.hold(point);
  onTestFinished(release);
  return release;
}

describe('a contained principal', () => {
  it('cannot log in with its certificate by making the login conflict', async () => {
    const cert = await (await root.enroll('thief')).ask('pki/sign/web', { csr: createCsr('a') }, 'data.certificate');
    await root.block('entity:thief');
    expect(await tryLogin(anonymous.with({ cert }), 'first')).toBe(403);
    const release = hold('login');
    const before = countPoints(plugin, 'login');
    const status = tryLogin(anonymous.with({ cert }), 'second');
    await waitForPoint(plugin, 'login', before + 1);
    await root.ask('sys/auth/corp/tune', { description: 'changes the mount table' });
    release();
    expect(await status).toBe(403);
  });

  it('cannot log in with its JWT in a header that the plugin receives', async () => {
    const client = anonymous.with({ headers: { 'X-Assertion': await (await root.enroll('minter')).mintJwt('web') } });
    expect(await tryLogin(client, 'header')).toBe(200);
    await root.block('entity:minter');
    expect(await tryLogin(client, 'header')).toBe(403);
  });
});

describe('an anonymous client', () => {
  it('is locked out although it does not wait for its wrong guesses to fail', async () => {
    const release = hold('login');
    const before = countPoints(plugin, 'login');
    const body = { password: 'wrong' };
    const timedOut = tryLogin(anonymous.with({ headers: { 'X-Lockstep-Timeout': '3s' } }), 'ann', body);
    await waitForPoint(plugin, 'login', before + 1);
    const disconnected = node.call('POST', 'auth/corp/login/ann', { token: '', body, withinMs: 3_000 });
    await expect(disconnected).rejects.toThrow();
    release();
    await timedOut;
    await expect.poll(async () => (await root.send('sys/locked-users')).text).toContain('"ann"');
  });

  it('is locked out although it varies the white space and the Unicode form of the name', async () => {
    for (const name of ['bob ', 'ｂob']) await tryLogin(anonymous, encodeURIComponent(name), { password: 'wrong' });
    expect(await tryLogin(anonymous, 'bob')).toBe(403);
  });

  it("does not get its password into the node's log through the plugin's error", async () => {
    expect(await tryLogin(anonymous, 'cat', { password: 'my hunter2' })).toBe(400);
    await expect.poll(() => node.logged).toContain('cannot parse');
    expect(node.logged).not.toContain('hunter2');
  });

  it("cannot occupy all of a plugin's calls", async () => {
    const release = hold('login');
    const before = countPoints(plugin, 'login');
    const logins: Promise<unknown>[] = [];
    let refused = 0;
    for (let count = 1; count <= 64; count++) {
      logins.push(tryLogin(anonymous, 'dan', { password: 'no guess' }).then(() => refused++));
      await expect.poll(() => countPoints(plugin, 'login') - before + refused, { interval: 5 }).toBe(count);
    }
    const { status } = await root.send('auth/corp/echo');
    release();
    await Promise.all(logins);
    expect(status).toBe(200);
  });
});

describe('a response', () => {
  const toRaw = (type: string): JsonFields => ({
    data: JSON.stringify({ http_status_code: 200, http_content_type: type, http_raw_body: btoa('raw secret') }),
  });

  it('is wrapped if the plugin demands it, even if it is raw', async () => {
    const { text } = await root.send('auth/corp/script', { reply: toRaw('text/plain'), wrap_ttl: 60 });
    expect(text).toContain('"creation_path":"auth/corp/script"');
  });

  it('has its new token in the audit log if the plugin wraps the login', async () => {
    const body = { password: 'correct', policies: ['only-in-the-token'], wrap_ttl: 60 };
    expect(await anonymous.ask('auth/corp/login/eve', body, 'wrap_info.ttl')).toBe(60);
    expect(node.audited).toContain('only-in-the-token');
  });

  it.each(['text/javascript', 'Application/X-ECMAScript; charset=utf-8', 'text/plain, text/jscript', 'text/css'])(
    'of the type %s cannot be loaded into the console',
    async (type) => {
      const { headers } = await root.send('auth/corp/script', { reply: toRaw(type) });
      expect([headers['content-type'], headers['x-content-type-options']]).toEqual(['text/plain', 'nosniff']);
    },
  );
});

describe('a token', () => {
  const policy = 'path "auth/corp/*" { capabilities = ["read", "delete"] }';

  it('is known to the plugin by a name that is no accessor, even if it is a batch token', async () => {
    const readName = async (token: string): Promise<string> =>
      await root.with({ token }).ask('auth/corp/echo', undefined, 'data.token');
    const service = await createToken(node, policy);
    const batches = [
      await createToken(node, policy, { type: 'batch' }),
      await createToken(node, policy, { type: 'batch' }),
    ];
    const names = await Promise.all([service, service, ...batches].map(readName));
    expect(new Set(names).size).toBe(3);
    expect(names).not.toContain(await root.with({ token: service }).lookUp('accessor'));
  });

  it('that is revoked while its request waits for the plugin changes nothing', async () => {
    await root.ask('auth/corp/data/kept', { a: 'b' });
    const token = await createToken(node, policy);
    const release = hold('initialize');
    const before = countPoints(plugin, 'initialize');
    const reloaded = root.ask('sys/plugins/reload/backend', { mounts: ['auth/corp'] });
    await waitForPoint(plugin, 'initialize', before + 1);
    const deleted = root.with({ token }).send('auth/corp/data/kept', 'DELETE');
    await expect.poll(() => node.audited).toMatch(/"operation":"delete".*data\/kept/);
    await root.ask('auth/token/revoke', { token });
    release();
    await reloaded;
    expect([(await deleted).status, (await root.send('auth/corp/data/kept')).status]).toEqual([403, 200]);
  });
});

it('does not let one tenant use all trial starts', async () => {
  await root.ask('sys/namespaces/team', {});
  await root.ask('sys/config/namespace-access/team', { plugins: ['corp'] });
  const release = hold('setup');
  onTestFinished(plugin.failAt('setup'));
  const attempts = ['a', 'b', 'c'].map((path) => root.send(`team/sys/auth/${path}`, { type: 'corp' }));
  const { status } = await Promise.race(attempts);
  release();
  await Promise.all(attempts);
  expect(status).toBe(429);
});

it.each([
  ['LD_PRELOAD', 400],
  ['LD_AUDIT', 400],
  ['SHELLOPTS', 400],
  ['PS4', 400],
  ['BASH_ENV', 400],
  ['LD_LIBRARY_PATH', 204],
])('answers a registration that sets %s with %i', async (name, status) => {
  const body = { command: 'corp', sha256: plugin.file.sha256, env: [`${name}=x`] };
  expect((await root.send('sys/plugins/catalog/auth/other', body)).status).toBe(status);
});
