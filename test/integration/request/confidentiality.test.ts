import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { computePasscode, createMfaUser } from '../../support/login-mfa.fixture.ts';
import { readPlaintextFromDisk } from '../../support/plaintext-on-disk.fixture.ts';
import { RelyingParty, setUpProvider } from '../api/oidc-provider/relying-party.fixture.ts';

const node = await startTestNode();
const root = node.client;
afterAll(() => node.close());

test('a denial is the same whether or not its resource exists', async () => {
  const { token } = await root.createToken({ policies: ['default'] });
  const resources = {
    'sys/mounts/kv': { type: 'kv-v2' },
    'kv/data/a': { data: { a: 'b' } },
    'sys/mounts/transit': { type: 'transit' },
    'sys/auth/approle': { type: 'approle' },
    'auth/approle/role/a': {},
    'sys/policies/acl/a': { policy: '#' },
    'identity/entity/name/a': {},
  };
  const probe = async (method: string, path: string): Promise<string> => {
    const headers = { 'content-type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json` };
    const options = method.startsWith('P') ? { body: {}, headers } : {};
    const { status, text } = await node.call(method, path, { token, ...options });
    // A denial ID is encrypted, but its length is visible.
    return `${status} ${method} ${path} ${text.replace(/(?<=explain )[\w-]+/, (id) => String(id.length))}`;
  };
  const methods = ['GET', 'LIST', 'POST', 'PATCH', 'DELETE'];
  const paths = [...Object.keys(resources), 'kv/rollback/a', 'transit/export/encryption-key/a/0001'];
  const probeAll = () => Promise.all(paths.flatMap((path) => methods.map((method) => probe(method, path))));
  const absent = await probeAll();
  expect(absent.filter((line) => !line.startsWith('403'))).toEqual([]);
  for (const [path, body] of Object.entries(resources)) {
    await root.write(path, body);
    expect(await probeAll()).toEqual(absent);
  }
});

test('an unexpected exception becomes a response with only the request id', () => {
  expect(node.runtime.toErrorResponse(new Error('canary'), { requestId: 'a' })).toEqual({
    kind: 'error',
    code: 'internal',
    messages: ['internal error, request a'],
  });
});

// This test stops the node.
test('the decrypted log holds no passcode, OIDC code or token', async () => {
  await setUpProvider(root);
  const methodId = await root.write('identity/mfa/method/totp', { issuer: 'Acme', digits: 8 }, 'data.method_id');
  const { url } = await createMfaUser(async (path, body) => (await node.call('POST', path, { body })).body, {
    name: 'mia',
    accessor: await root.read<string>('sys/auth/userpass', 'data.accessor'),
    methodId,
  });
  await root.write('identity/mfa/login-enforcement/all', { mfa_method_ids: methodId, auth_method_types: 'userpass' });
  const passcode = computePasscode(url);
  const mia = await root
    .with({ headers: { 'x-vault-mfa': `${methodId}:${passcode}` } })
    .obtainToken('auth/userpass/login/mia', { password: 'pw' });
  const app = await RelyingParty.register(root, 'wiki');
  const code = await app.requestCode(mia);
  const { body: first } = await app.redeem(code);
  const { body: second } = await app.refresh(first);
  const tokens = [first, second].flatMap(({ access_token = '', refresh_token = '' }) => [access_token, refresh_token]);
  await node.stop();

  const { log } = await readPlaintextFromDisk(node.config);
  // The client's secret is stored, and shows that the search works.
  const stored = [app.secret, passcode, mia.token, code, ...tokens].filter((text) => log.includes(text.slice(-24)));
  expect(stored).toEqual([app.secret]);
});
