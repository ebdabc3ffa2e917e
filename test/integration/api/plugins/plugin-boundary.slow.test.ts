// Attacks on a plugin mount by anonymous clients, holders of revoked credentials, tenants and the catalog's writers.
import type { ScriptedPlugin } from '@lockstep/plugin-host/scripted-plugin.fixture';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields, TestNode } from '../../../support/cluster/test-node.ts';
import {
  createCsr,
  enrollAppRole,
  lookUpSelf,
  mintJwt,
  privateKeyPem,
  setUpFleet,
} from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { startContainment } from '../../access/containment/containment.fixture.ts';
import { countPoints, createToken, PluginDirectory, waitForPoint } from './scripted-mounts.fixture.ts';

const directory = new PluginDirectory();
let node: TestNode;
let root: TestClient;
let anonymous: TestClient;
let plugin: ScriptedPlugin;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true, settings: directory.settings });
  root = node.client;
  anonymous = root.with({ token: '' });
  await setUpFleet(root);
  plugin = await directory.mount(node, 'corp', { type: 'auth' });
  await root.write('sys/auth/corp/tune', {
    user_lockout_config: { lockout_threshold: '2' },
    passthrough_request_headers: ['X-Assertion'],
  });
});

afterAll(async () => {
  await node.close();
  directory[Symbol.dispose]();
});

const tryLogin = async (client: TestClient, name: string, body: JsonFields = {}): Promise<number> =>
  await client.status('POST', `auth/corp/login/${name}`, { body: { password: 'correct', ...body } });

/** Holds a point until the returned function is called or the test ends. */
function hold(point: string): () => void {
  const release = plugin.hold(point);
  onTestFinished(release);
  return release;
}

describe('a contained principal', () => {
  it('cannot log in with its certificate by making the login conflict', async () => {
    const cert = await (await enrollAppRole(root, 'thief')).write(
      'pki/sign/web',
      { csr: createCsr('a') },
      'data.certificate',
    );
    await startContainment(root, 'entity:thief');
    expect(await tryLogin(anonymous.with({ cert, key: privateKeyPem }), 'first')).toBe(403);
    const release = hold('login');
    const before = countPoints(plugin, 'login');
    const status = tryLogin(anonymous.with({ cert, key: privateKeyPem }), 'second');
    await waitForPoint(plugin, 'login', before + 1);
    await root.write('sys/auth/corp/tune', { description: 'changes the mount table' });
    release();
    expect(await status).toBe(403);
  });

  it('cannot log in with its JWT in a header that the plugin receives', async () => {
    const client = anonymous.with({
      headers: { 'X-Assertion': await mintJwt(await enrollAppRole(root, 'minter'), 'web') },
    });
    expect(await tryLogin(client, 'header')).toBe(200);
    await startContainment(root, 'entity:minter');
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
    await expect.poll(async () => (await root.call('GET', 'sys/locked-users')).text).toContain('"ann"');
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
    const { status } = await root.call('GET', 'auth/corp/echo');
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
    const { text } = await root.call('POST', 'auth/corp/script', {
      body: { reply: toRaw('text/plain'), wrap_ttl: 60 },
    });
    expect(text).toContain('"creation_path":"auth/corp/script"');
  });

  it('has its new token in the audit log if the plugin wraps the login', async () => {
    const body = { password: 'correct', policies: ['only-in-the-token'], wrap_ttl: 60 };
    expect(await anonymous.write('auth/corp/login/eve', body, 'wrap_info.ttl')).toBe(60);
    expect(node.audited).toContain('only-in-the-token');
  });

  it.each(['text/javascript', 'Application/X-ECMAScript; charset=utf-8', 'text/plain, text/jscript', 'text/css'])(
    'of the type %s cannot be loaded into the console',
    async (type) => {
      const { headers } = await root.call('POST', 'auth/corp/script', { body: { reply: toRaw(type) } });
      expect([headers['content-type'], headers['x-content-type-options']]).toEqual(['text/plain', 'nosniff']);
    },
  );
});

describe('a token', () => {
  const policy = 'path "auth/corp/*" { capabilities = ["read", "delete"] }';

  it('is known to the plugin by a name that is no accessor, even if it is a batch token', async () => {
    const readName = async (token: string): Promise<string> =>
      await root.with({ token }).read<string>('auth/corp/echo', 'data.token');
    const service = await createToken(node, policy);
    const batches = [
      await createToken(node, policy, { type: 'batch' }),
      await createToken(node, policy, { type: 'batch' }),
    ];
    const names = await Promise.all([service, service, ...batches].map(readName));
    expect(new Set(names).size).toBe(3);
    expect(names).not.toContain(await lookUpSelf(root.with({ token: service }), 'accessor'));
  });

  it('that is revoked while its request waits for the plugin changes nothing', async () => {
    await root.write('auth/corp/data/kept', { a: 'b' });
    const token = await createToken(node, policy);
    const release = hold('initialize');
    const before = countPoints(plugin, 'initialize');
    const reloaded = root.write('sys/plugins/reload/backend', { mounts: ['auth/corp'] });
    await waitForPoint(plugin, 'initialize', before + 1);
    const deleted = root.with({ token }).call('DELETE', 'auth/corp/data/kept');
    await expect.poll(() => node.audited).toMatch(/"operation":"delete".*data\/kept/);
    await root.write('auth/token/revoke', { token });
    release();
    await reloaded;
    expect([(await deleted).status, await root.status('GET', 'auth/corp/data/kept')]).toEqual([403, 200]);
  });
});

it('does not let one tenant use all trial starts', async () => {
  await root.write('sys/namespaces/team');
  await root.write('sys/config/namespace-access/team', { plugins: ['corp'] });
  const release = hold('setup');
  onTestFinished(plugin.failAt('setup'));
  const attempts = ['a', 'b', 'c'].map((path) =>
    root.call('POST', `team/sys/auth/${path}`, { body: { type: 'corp' } }),
  );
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
  expect(await root.status('POST', 'sys/plugins/catalog/auth/other', { body })).toBe(status);
});
