import { randomBytes, X509Certificate } from 'node:crypto';
import {
  appendFileSync,
  copyFileSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import {
  generateClusterCa,
  generateNodeKey,
  issueNodeCertificate,
} from '@lockstep/server/features/cluster/members/cluster-ca';
import { readTestConfig } from '@lockstep/server/node/config/config.fixture';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { encodePem, parsePemBlocks } from '@lockstep/contract/pem';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { TestCluster, startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { shortWaitTimeoutMs, waitUntil } from '../../../support/wait.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { createCertificate, openTlsSocket, sendRequest, type Transport, transports } from './tls-client.fixture.ts';

const folder = createTemporaryFolder('lockstep-reload-');
const at = (path: string): string => join(folder.path, path);
const dayMs = 86_400_000;
let node: TestNode;

/** Points the symbolic link at another certificate directory, as the kubelet does when it updates a Secret. */
function switchTo(name: string): void {
  symlinkSync(name, at('next'));
  renameSync(at('next'), at('current'));
}

const getAddress = (transport: Transport): string => `127.0.0.1:${node.config[transport].port}`;

async function fetchCertificate(transport: Transport, address: string): Promise<X509Certificate> {
  const socket = await openTlsSocket(transport, address);
  const { raw } = socket.getPeerCertificate();
  socket.destroy();
  return new X509Certificate(raw);
}

async function fetchSubjects(): Promise<string> {
  const served = await Promise.all(transports.map((transport) => fetchCertificate(transport, getAddress(transport))));
  return served.map(({ subject }) => subject).join();
}

async function countFailedListeners(): Promise<number> {
  const { text } = await node.call('GET', 'sys/metrics?format=prometheus');
  return text.match(/^lockstep_tls_certificate_reload_failed\S+ 1$/gm)?.length ?? 0;
}

beforeAll(async () => {
  node = await startTestNode({
    hasTls: true,
    change: (config) => {
      mkdirSync(at('first'));
      switchTo('first');
      writeFileSync(at('first/tls.crt'), config.http.tls?.certPem ?? '');
      writeFileSync(at('first/tls.key'), config.http.tls?.keyPem ?? '');
      const http = { address: '127.0.0.1:1', tls_cert_file: 'current/tls.crt', tls_key_file: 'current/tls.key' };
      const { tls } = readTestConfig({ http }, at('node.json')).http;
      if (typeof tls !== 'object') throw new Error('the listener has no certificate');
      return { ...config, http: { ...config.http, tls, requiresTls13: true }, grpc: { ...config.grpc, tls } };
    },
  });
});
afterAll(async () => {
  await node.close();
  folder.remove();
});

test('follows a replaced symbolic link, and keeps open connections and TLS settings', async () => {
  createCertificate(at('second'), 'second');
  const sockets = await Promise.all(transports.map((transport) => openTlsSocket(transport, getAddress(transport))));
  switchTo('second');
  await waitUntil(async () => (await fetchSubjects()) === 'CN=second,CN=second');
  for (const socket of sockets) expect(await sendRequest(socket, { path: 'sys/seal-status' })).toBe('ok');
  for (const transport of transports)
    await expect(openTlsSocket(transport, getAddress(transport), { tls: { maxVersion: 'TLSv1.2' } })).rejects.toThrow(
      /protocol version/,
    );
});

test.each<[string, string, (directory: string) => void]>([
  ['empty', 'tls.crt has no PEM certificate', (directory) => writeFileSync(`${directory}/tls.crt`, '')],
  [
    'truncated',
    'tls.crt has an unterminated CERTIFICATE block at line',
    (directory) => appendFileSync(`${directory}/tls.crt`, '-----BEGIN CERTIFICATE-----\nMIIB'),
  ],
  ['missing', 'ENOENT', (directory) => rmSync(`${directory}/tls.key`)],
  ['mismatched', 'does not match', (directory) => copyFileSync(at('first/tls.key'), `${directory}/tls.key`)],
  ['expired', 'it expired', () => node.advance(31 * dayMs)],
])('keeps the previous certificate and reports a failure if the new files are %s', async (name, reason, corrupt) => {
  switchTo('first');
  await node.server.reloadCertificates();
  expect(await countFailedListeners()).toBe(0);
  const before = await fetchSubjects();
  createCertificate(at(name), name);
  corrupt(at(name));
  switchTo(name);
  await node.server.reloadCertificates();
  expect(await fetchSubjects()).toBe(before);
  expect(await countFailedListeners()).toBe(2);
  expect(node.logged).toMatch(new RegExp(`certificate-reload-failed.*${reason}`));
});

test('logs the expiry of a certificate in use, and reports its validity period', async () => {
  switchTo('first');
  await node.server.reloadCertificates();
  const { validFromDate, validToDate } = await fetchCertificate('http', getAddress('http'));
  const period = { not_before: validFromDate.toISOString(), expires: validToDate.toISOString() };
  expect(await node.data('GET', 'sys/diagnostics')).toMatchObject({ nodes: [{ certificates: [period, period] }] });
  node.advance(validToDate.getTime() - Date.now());
  const pattern = new RegExp(`certificate-refused-by-clients.*it expired at ${period.expires}`, 'g');
  await expect.poll(() => node.logged.match(pattern)?.length).toBe(transports.length);
});

test('a node renews its own certificate with the same key, names and CA, but not a forged one', async () => {
  const cluster = await TestCluster.create({ nodes: 0 });
  onTestFinished(() => cluster.close());
  const member = await cluster.bootstrap('node-1');
  const identity = join(member.folder, 'data/identity');
  const readDer = (name: string): Uint8Array =>
    parsePemBlocks(readFileSync(join(identity, name), 'utf8'), name)[0]?.der ?? expect.unreachable();
  const ca = { certificate: readDer('ca.pem'), pkcs8: readDer('authority.key') };
  const { publicKey } = parseCertificate(readDer('node.pem'), 'node.pem');
  // The replicated state has the CA key.
  rmSync(join(identity, 'authority.key'), { force: true });
  const hosts = ['node-1.example.com', '127.0.0.1', '::1'];
  const old = issueNodeCertificate(ca, {
    publicKey,
    hosts,
    name: 'node-1',
    nowMs: Date.now() - 14 * 365 * dayMs,
    random: randomBytes,
  });
  writeFileSync(join(identity, 'node.pem'), `${encodePem('CERTIFICATE', old)}\n`);
  process.kill(member.process.pid ?? expect.unreachable(), 'SIGHUP');
  const isRenewed = async (): Promise<boolean> => {
    const { subjectAltName, validFromDate } = await fetchCertificate('http', member.http);
    return subjectAltName === new X509Certificate(old).subjectAltName && validFromDate.getTime() > Date.now() - dayMs;
  };
  // Without the signal, the node would renew the certificate after a minute.
  await expect.poll(isRenewed, { timeout: shortWaitTimeoutMs }).toBe(true);
  expect((await fetchCertificate('http', member.http)).raw).toEqual(readDer('node.pem'));
  await member.data('GET', 'sys/mounts');

  // An attacker who can write to the data directory plants a forged certificate. The cluster CA must not sign a renewal
  // of it.
  const options = {
    name: 'node-1',
    hosts: ['bank.example.com'],
    nowMs: Date.now() - 14 * 365 * dayMs,
    random: randomBytes,
  };
  const forged = issueNodeCertificate(await generateClusterCa({ ...options, clusterId: 'other' }), {
    ...options,
    publicKey: (await generateNodeKey(randomBytes)).publicKey,
  });
  writeFileSync(join(identity, 'node.pem'), encodePem('CERTIFICATE', forged));
  process.kill(member.process.pid ?? expect.unreachable(), 'SIGHUP');
  await waitUntil(async () => member.logged.includes('certificate-reload-failed'));
  expect(readDer('node.pem')).toEqual(forged);
});
