// A chain of the largest ML-DSA certificates, through a node, OpenSSL 3.5 and OpenBao.
import { spawnSync } from 'node:child_process';
import { randomUUID, X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { startOpenBaoIfInstalled } from '../../../support/reference-server.ts';
import { startServerProgram } from '../../../support/server-program.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';

const program = 'openssl-3.5';
const hasOpenssl = spawnSync(program, ['version']).status === 0;
const key = { key_type: 'mldsa', key_bits: 87 };
const folder = createTemporaryFolder('lockstep-ml-dsa-');
let node: TestNode;

/** Runs OpenSSL in `folder`, without the machine's configuration, and returns its exit code and output. */
function openssl(command: string, input = ''): string {
  const env = { ...process.env, OPENSSL_CONF: '/dev/null' };
  const { status, stdout, stderr } = spawnSync(program, command.split(' '), { cwd: folder.path, env, input });
  return `exit ${status}\n${stdout.toString()}${stderr.toString()}`;
}

function save(name: string, content: unknown): void {
  writeFileSync(join(folder.path, name), content instanceof Uint8Array ? content : `${[content].flat().join('\n')}\n`);
}

/** Issues a certificate, and saves it as NAME.pem, NAME.key and NAME.chain. */
async function issue(name: string): Promise<{ readonly cert: string; readonly key: string; readonly serial: unknown }> {
  const issued = await node.client.write('issuing/issue/web', { common_name: 'localhost' });
  save(`${name}.pem`, issued['certificate']);
  save(`${name}.key`, issued['private_key']);
  save(`${name}.chain`, issued['ca_chain']);
  const cert = [issued['certificate'], issued['ca_chain']].flat().join('\n');
  return { cert, key: String(issued['private_key']), serial: issued['serial_number'] };
}

async function mountIntermediate(mount: string, parent: string, ttl: string): Promise<void> {
  const { client } = node;
  await client.write(`sys/mounts/${mount}`, { type: 'pki' });
  const { csr } = await client.write(`${mount}/intermediate/generate/internal`, { common_name: mount, ...key });
  const { certificate } = await client.write(`${parent}/root/sign-intermediate`, { csr, ttl, format: 'pem_bundle' });
  const root = await client.read('top/cert/ca', 'data.certificate');
  await client.write(`${mount}/intermediate/set-signed`, { certificate: `${String(certificate)}\n${String(root)}` });
  save(`${mount}.pem`, await client.read(`${mount}/cert/ca`, 'data.certificate'));
}

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  await node.client.write('sys/mounts/top', { type: 'pki' });
  const root = await node.client.write('top/root/generate/internal', { common_name: 'root', ttl: '700h', ...key });
  save('root.pem', root['certificate']);
  await mountIntermediate('middle', 'top', '600h');
  await mountIntermediate('issuing', 'middle', '500h');
  await node.client.write('issuing/roles/web', { allow_any_name: true, ttl: '1h', ...key });
});
beforeEach((context) => context.skip(!hasOpenssl, `${program} is not installed`));
afterAll(() => node.close());

const verify = 'verify -x509_strict -no-CApath -no-CAstore -CAfile root.pem';

test('OpenSSL verifies the chain, the CRL and OCSP', async () => {
  const { serial } = await issue('leaf');
  const readStatus = async (): Promise<readonly string[]> => {
    save('crl.pem', await node.client.read('issuing/cert/crl', 'data.certificate'));
    openssl('ocsp -issuer issuing.pem -cert leaf.pem -no_nonce -reqout request.der');
    const request = /^exit 0\n(.*)/.exec(openssl('base64 -A -in request.der'))?.[1] ?? '';
    save('response.der', (await node.call('GET', `issuing/ocsp/${encodeURIComponent(request)}`)).bytes);
    return [
      openssl(`${verify} -untrusted leaf.chain -purpose sslserver -crl_check -CRLfile crl.pem leaf.pem`),
      openssl('ocsp -respin response.der -no_nonce -CAfile leaf.chain -issuer issuing.pem -cert leaf.pem'),
    ];
  };
  expect(await readStatus()).toEqual([
    'exit 0\nleaf.pem: OK\n',
    expect.stringMatching(/^exit 0\nleaf.pem: good.*Response verify OK/s),
  ]);
  await node.client.write('issuing/revoke', { serial_number: serial });
  expect(await readStatus()).toEqual([
    expect.stringContaining('certificate revoked'),
    expect.stringMatching(/^exit 0\nleaf.pem: revoked.*Response verify OK/s),
  ]);
});

test('OpenSSL completes a handshake in which both sides have such a chain', async () => {
  await issue('server');
  await issue('client');
  const { http: port } = await reservePorts();
  const identify = (name: string): string =>
    `-cert ${folder.path}/${name}.pem -key ${folder.path}/${name}.key -cert_chain ${folder.path}/${name}.chain`;
  const trust = `-CAfile ${folder.path}/root.pem -verify_return_error`;
  const command = `env OPENSSL_CONF=/dev/null ${program} s_server -www -accept 127.0.0.1:${port} -Verify 5`;
  using _ = await startServerProgram(
    `${command} ${identify('server')} ${trust}`.split(' '),
    createTemporaryFolder('lockstep-ml-dsa-'),
    /ACCEPT/,
  );
  const client = `s_client -connect 127.0.0.1:${port} -verify_hostname localhost -ign_eof`;
  expect(openssl(`${client} ${identify('client')} ${trust}`, 'GET / HTTP/1.0\r\n\r\n')).toMatch(
    /^exit 0.*Peer signature type: mldsa87.*Verification: OK.*HTTP\/1.0 200 ok.*Client certificate\n/s,
  );
});

test.each([44, 65, 87])("signs OpenSSL's CSR with a key of ML-DSA-%i, under an idempotency key", async (bits) => {
  const request = openssl(`req -new -newkey mldsa${bits} -nodes -keyout own.key -subj /CN=own`);
  const csr = /-----BEGIN.*REQUEST-----/s.exec(request)?.[0];
  const client = node.client.with({ headers: { 'idempotency-key': randomUUID() } });
  const signed = await client.write('issuing/sign-verbatim', { csr, ttl: '1h', format: 'pem_bundle' });
  save('own.pem', signed['certificate']);
  expect(openssl(`${verify} -untrusted own.pem own.pem`)).toBe('exit 0\nown.pem: OK\n');
});

test('a batch holds 128 certificates', async () => {
  const requests = Array.from({ length: 128 }, () => ({ common_name: 'localhost' }));
  const { results } = await node.client.write('issuing/issue-many/web', { requests });
  expect(results).toEqual(requests.map(() => expect.objectContaining({ private_key_type: 'mldsa' })));
});

test('a client logs in with its certificate until it is revoked', async () => {
  const { serial, ...identity } = await issue('user');
  await node.client.write('sys/auth/cert', { type: 'cert' });
  const certificate = await node.client.read('top/cert/ca', 'data.certificate');
  await node.client.write('auth/cert/certs/users', { certificate });
  const user = node.client.with({ ...identity, token: '' });
  expect(await user.status('POST', 'auth/cert/login')).toBe(200);
  await node.client.write('issuing/revoke', { serial_number: serial });
  await node.client.write('auth/cert/crls/issuing', {
    crl: await node.client.read('issuing/cert/crl', 'data.certificate'),
  });
  await expect(user.obtainToken('auth/cert/login')).rejects.toThrow('invalid certificate');
});

test('OpenBao imports an exported CA, and its leaves verify', async (context) => {
  const bao = (await startOpenBaoIfInstalled()) ?? context.skip('OpenBao is not installed');
  onTestFinished(() => bao.close());
  const ca = await node.client.write('top/root/generate/exported', { common_name: 'moved', ttl: '9h', ...key });
  await bao.call('POST', 'sys/mounts/pki', { type: 'pki' });
  await bao.call('POST', 'pki/config/ca', { pem_bundle: [ca['private_key'], ca['certificate']].join('\n') });
  await bao.call('POST', 'pki/roles/web', { allow_any_name: true, ttl: '1h', ...key });
  const { data } = await bao.call('POST', 'pki/issue/web', { common_name: 'a' });
  const leaf = new X509Certificate(Object(data).certificate);
  expect(leaf.verify(new X509Certificate(String(ca['certificate'])).publicKey)).toBe(true);
});
