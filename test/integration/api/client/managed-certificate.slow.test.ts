import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { type Agent, createServer, get } from 'node:https';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect, type TLSSocket } from 'node:tls';
import { inspect, promisify } from 'node:util';
import * as grpc from '@grpc/grpc-js';
import {
  type Client,
  manageCertificate,
  type ManagedCertificate,
  manageSvid,
  requireApplied,
  type TlsOptions,
} from '@lockstep/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { shortWaitTimeoutMs } from '../../../support/wait.ts';
import { CredentialRotationFixture } from './rotation.fixture.ts';

let cluster: CredentialRotationFixture;
beforeAll(async () => {
  cluster = await CredentialRotationFixture.start();
});
afterAll(() => cluster.close());

const request = { role: 'web', common_name: 'web.internal' };
const rootFields = { common_name: 'Root', key_type: 'ec', ttl: '24h' };
const countCertificates = (pem: string): number => pem.split('BEGIN CERTIFICATE').length - 1;

async function enablePki(mount: string): Promise<void> {
  await cluster.write(`sys/mounts/${mount}`, { type: 'pki' });
  await cluster.write(`${mount}/roles/web`, { allow_any_name: true, key_type: 'ec', ttl: '1h' });
}

async function enableRoot(mount: string): Promise<string> {
  await enablePki(mount);
  const root = await cluster.write(`${mount}/root/generate/internal`, { ...rootFields, issuer_name: 'first' });
  return root['certificate'] as string;
}

/** Starts an HTTPS server that responds with the client's certificate. */
async function serveHttps(resources: AsyncDisposableStack, certificate: ManagedCertificate): Promise<number> {
  const server = createServer({ requestCert: true }, ({ socket }, response) =>
    response.end((socket as TLSSocket).getPeerCertificate().raw.toString('base64')),
  );
  resources.use(certificate.attach(server));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

function getHttps(port: number, agent: Agent): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port, servername: 'web.internal', agent };
    get(options, (response) => resolve(text(response))).on('error', reject);
  });
}

const identity = (bytes: Buffer): Buffer => bytes;

/** Starts a gRPC server that responds with the client's certificate. */
async function serveGrpc(resources: AsyncDisposableStack, certificate: ManagedCertificate): Promise<number> {
  const server = resources.adopt(new grpc.Server(), (one) => one.forceShutdown());
  const handle: grpc.handleUnaryCall<Buffer, Buffer> = (call, respond) =>
    respond(null, call.getAuthContext().sslPeerCertificate?.raw);
  server.register('/test.Peer/Get', handle, identity, identity, 'unary');
  return await promisify(server.bindAsync.bind(server))('127.0.0.1:0', certificate.createGrpcServerCredentials());
}

/** Calls the gRPC server on a new connection. */
function callGrpc(port: number, credentials: grpc.ChannelCredentials): Promise<Buffer> {
  const options = { 'grpc.ssl_target_name_override': 'web.internal', 'grpc.use_local_subchannel_pool': 1 };
  const client = new grpc.Client(`127.0.0.1:${port}`, credentials, options);
  return new Promise<Buffer>((resolve, reject) => {
    client.makeUnaryRequest('/test.Peer/Get', identity, identity, Buffer.alloc(0), (error, response) =>
      response === undefined ? reject(error) : resolve(response),
    );
  }).finally(() => client.close());
}

test.concurrent('moves https, tls and gRPC peers to a new root, and then distrusts the old one', async ({ expect }) => {
  await using resources = new AsyncDisposableStack();
  await enableRoot('rotated');
  const open = async (ttl: string): Promise<ManagedCertificate> =>
    resources.adopt(await manageCertificate(cluster.admin, { ...request, mount: 'rotated', ttl }), (one) =>
      one.close(),
    );
  const server = await open('4s');
  const client = await open('4s');
  const stale = await open('1h');
  const httpsPort = await serveHttps(resources, server);
  const grpcPort = await serveGrpc(resources, server);
  const agent = resources.adopt(client.createAgent(), (one) => one.destroy());
  const credentials = client.createGrpcChannelCredentials();
  const history: { readonly cert: string; readonly ca: string }[] = [];
  client.onChange((options) => history.push(options));

  const next = await cluster.write('rotated/root/rotate/internal', { ...rootFields, issuer_name: 'next' });
  await cluster.write('rotated/root/replace', { default: 'next' });
  const { publicKey } = new X509Certificate(next['certificate'] as string);
  const hasNewRoot = (certificate: string | Buffer): boolean => new X509Certificate(certificate).verify(publicKey);
  const getPresented = async (): Promise<readonly Buffer[]> => {
    const socket = connect({ host: '127.0.0.1', port: httpsPort, servername: 'web.internal', ...client.tlsOptions() });
    await once(socket, 'secureConnect');
    const { raw } = socket.getPeerCertificate();
    socket.destroy();
    return [raw, Buffer.from(await getHttps(httpsPort, agent), 'base64'), await callGrpc(grpcPort, credentials)];
  };
  await expect.poll(async () => (await getPresented()).map(hasNewRoot)).toEqual([true, true, true]);
  expect(countCertificates(history.find(({ cert }) => hasNewRoot(cert))?.ca ?? '')).toBe(2);

  // This client still has a certificate from the old root CA, so it can connect only until that root is deleted.
  const staleOptions = { ...stale.tlsOptions(), ca: client.tlsOptions().ca };
  const staleAgent = stale.createAgent({ keepAlive: false, maxCachedSessions: 0 });
  Object.assign(staleAgent.options, staleOptions);
  await expect.poll(() => getHttps(httpsPort, staleAgent)).not.toBe('');
  await cluster.admin.request('delete', 'rotated/issuer/first');
  await expect.poll(() => countCertificates(server.tlsOptions().ca)).toBe(1);
  await expect(getHttps(httpsPort, staleAgent)).rejects.toThrow();
  await expect.poll(async () => (await getPresented()).length).toBe(3);
});

test.concurrent('gives peers time to trust a new issuer before it presents its certificate', async ({ expect }) => {
  await enableRoot('delayed');
  let issueCount = 0;
  let rotatedMs = 0;
  // Add and activate a new root right before the first renewal.
  const observed: Client['request'] = async (operation, path, ...rest) => {
    if (path === 'delayed/issue/web' && ++issueCount === 2) {
      rotatedMs = Date.now();
      await cluster.write('delayed/root/rotate/internal', { ...rootFields, issuer_name: 'next' });
      await cluster.write('delayed/root/replace', { default: 'next' });
    }
    return await cluster.admin.request(operation, path, ...rest);
  };
  const certificate = await manageCertificate({ request: observed }, { ...request, mount: 'delayed', ttl: '4s' });
  const first = certificate.tlsOptions().cert;
  const expiresMs = certificate.expiresAt.getTime();
  const delayMs = await new Promise<number>((resolve) =>
    certificate.onChange(({ cert }) => cert !== first && resolve(Date.now() - rotatedMs)),
  );
  await certificate.close();
  // The client must wait two trust bundle refresh intervals (at least 250 ms each) before it uses the new certificate,
  // unless the old one is about to expire.
  expect(delayMs).toBeGreaterThan(Math.min(500, (expiresMs - rotatedMs) / 2) - 20);
});

test.concurrent('reports failures, keeps the certificate, and recovers', async ({ expect }) => {
  await enableRoot('flaky');
  const errors: string[] = [];
  const onError = (error: Error): void => void errors.push(inspect(error, { depth: 9 }));
  const certificate = await manageCertificate(cluster.admin, { ...request, mount: 'flaky', ttl: '3s', onError });
  certificate.onChange(() => {
    throw new Error('listener bug');
  });
  await cluster.admin.request('delete', 'flaky/roles/web');
  await expect.poll(() => errors.join()).toContain('cannot renew the certificate from flaky/issue/web');
  const { cert } = certificate.tlsOptions();
  await cluster.write('flaky/roles/web', { allow_any_name: true, key_type: 'ec' });
  await expect.poll(() => certificate.tlsOptions().cert).not.toBe(cert);
  await expect.poll(() => errors.join()).toContain('listener bug');
  expect([errors, inspect(certificate, { depth: 9 }), JSON.stringify(certificate)].join()).not.toContain('PRIVATE KEY');
  await certificate.close();
});

test.concurrent.for([
  ['an intermediate CA in its grace period', 'child', '1h'],
  ['a root that is revoked at once', 'root', '0s'],
] as const)('renews early after a taint of %s', async ([, level, grace], { expect }) => {
  await using resources = new AsyncDisposableStack();
  const root = `tainted-${level}-root`;
  const child = `tainted-${level}-child`;
  const mount = level === 'root' ? root : child;
  await enableRoot(root);
  await enablePki(child);
  for (const one of [root, child])
    await cluster.write(`${one}/roles/web`, { allow_any_name: true, key_type: 'ec', max_ttl: '1h' });
  await cluster.write(`${root}/config/rotation`, { enabled: true, ttl: '24h' });
  await cluster.write(`${root}/delegations/child`, { mount: child, common_name: 'Child', max_ttl: '6h' });
  await cluster.write(`${child}/config/rotation`, { enabled: true, ttl: '6h', parent: root });
  const paths: string[] = [];
  const observed: Client['request'] = (operation, path, ...rest) => {
    paths.push(path);
    return cluster.admin.request(operation, path, ...rest);
  };
  const certificate = await manageCertificate({ request: observed }, { ...request, mount, ttl: '10s' });
  resources.defer(() => certificate.close());
  const before = certificate.tlsOptions();
  const renewed = new Promise<TlsOptions>((resolve) =>
    certificate.onChange((options) => options.cert !== before.cert && resolve(options)),
  );
  await cluster.write(`${mount}/rotation/taint`, { issuer_ref: 'default', grace_period: grace });
  paths.length = 0;
  const { cert, ca } = await renewed;
  // The scheduled renewal would follow at least three reads of the bundle.
  expect(paths.indexOf(`${mount}/issue/web`)).toBeLessThanOrEqual(1);
  const issuer = requireApplied(await cluster.admin.request('read', `${mount}/cert/ca`))['certificate'] as string;
  expect(new X509Certificate(cert).verify(new X509Certificate(issuer).publicKey)).toBe(true);
  expect(ca.trim()).toBe((level === 'root' ? issuer : before.ca).trim());
});

test('reads the issuers from a server that has no trust-bundle', async () => {
  const root = await enableRoot('older');
  const older: Client['request'] = (operation, path, ...rest) =>
    cluster.admin.request(operation, path.replace('trust-bundle', 'unknown-route'), ...rest);
  const certificate = await manageCertificate({ request: older }, { ...request, mount: 'older' });
  await certificate.close();
  expect(certificate.tlsOptions().ca.trim()).toBe(root.trim());
});

test('has the root of its first certificate, although that root is newer than the first bundle', async () => {
  await enableRoot('raced');
  const raced: Client['request'] = async (operation, path, ...rest) => {
    if (path === 'raced/issue/web') {
      await cluster.write('raced/root/rotate/internal', { ...rootFields, issuer_name: 'next' });
      await cluster.write('raced/root/replace', { default: 'next' });
    }
    return await cluster.admin.request(operation, path, ...rest);
  };
  const certificate = await manageCertificate({ request: raced }, { ...request, mount: 'raced' });
  await certificate.close();
  expect(countCertificates(certificate.tlsOptions().ca)).toBe(2);
});

test('presents the intermediate, trusts only the root, and requires a client certificate over gRPC', async () => {
  await using resources = new AsyncDisposableStack();
  const root = await enableRoot('top');
  await enablePki('middle');
  const { csr } = await cluster.write('middle/intermediate/generate/internal', { common_name: 'Mid', key_type: 'ec' });
  const signed = await cluster.write('top/root/sign-intermediate', { csr, common_name: 'Mid', ttl: '12h' });
  await cluster.write('middle/intermediate/set-signed', { certificate: signed['certificate'] });
  await expect(manageCertificate(cluster.admin, { ...request, mount: 'middle' })).rejects.toThrow('trustMounts');

  const certificate = await manageCertificate(cluster.admin, { ...request, mount: 'middle', trustMounts: ['top'] });
  resources.defer(() => certificate.close());
  expect(certificate.tlsOptions().ca.trim()).toBe(root.trim());
  const port = await serveGrpc(resources, certificate);
  const presented = await callGrpc(port, certificate.createGrpcChannelCredentials());
  expect(new X509Certificate(presented).issuer).toBe('CN=Mid');
  await expect(callGrpc(port, grpc.credentials.createSsl(Buffer.from(root)))).rejects.toThrow('UNAVAILABLE');
});

test('rejects if the first certificate is denied', async () => {
  await enableRoot('closed');
  const client = await cluster.logIn('unprivileged', 'path "other" { capabilities = ["read"] }');
  await expect(manageCertificate(client, { ...request, mount: 'closed' })).rejects.toMatchObject({
    code: 'denied',
    subcode: 'policy',
  });
  await client.logOut();
});

test('an SVID serves mutual TLS, and follows the roots of its trust domain', async () => {
  await using resources = new AsyncDisposableStack();
  await cluster.write('sys/mounts/spiffe', { type: 'spiffe' });
  await cluster.write('spiffe/config', {
    trust_domain: 'example.org',
    jwt_signing_algorithm: 'ES256',
    bundle_refresh_hint: '1s',
  });
  await cluster.write('spiffe/role/web', { template: '/web', dns_names: 'web.internal' });
  const svid = resources.adopt(await manageSvid(cluster.admin, { role: 'web', ttl: '5m' }), (one) => one.close());
  const peer = await getHttps(await serveHttps(resources, svid), svid.createAgent({ keepAlive: false }));
  expect(new X509Certificate(Buffer.from(peer, 'base64')).subjectAltName).toContain('URI:spiffe://example.org/web');
  const before = svid.tlsOptions();
  await cluster.write('spiffe/rotation/taint', {});
  const isReplaced = ({ ca, cert } = svid.tlsOptions()): boolean =>
    ca !== before.ca && new X509Certificate(cert).checkIssued(new X509Certificate(ca));
  // A client that ignored the refresh hint would read the bundle after 30 s.
  await expect.poll(() => isReplaced(), { timeout: shortWaitTimeoutMs }).toBe(true);
});

test('replaces an SVID after a taint below a parent, whose root stays', async () => {
  await using resources = new AsyncDisposableStack();
  await enableRoot('parent');
  await cluster.write('sys/mounts/below', { type: 'spiffe' });
  await cluster.write('parent/delegations/below', { mount: 'below', common_name: 'Workloads', max_ttl: '6h' });
  const config = { trust_domain: 'example.org', jwt_signing_algorithm: 'ES256', key_lifetime: '3h' };
  await cluster.write('below/config', { ...config, parent: 'parent', bundle_refresh_hint: '1s' });
  await cluster.write('below/role/web', { template: '/web', ttl: '30m' });
  const svid = resources.adopt(await manageSvid(cluster.admin, { mount: 'below', role: 'web' }), (one) => one.close());
  const before = svid.tlsOptions();
  await cluster.write('below/rotation/taint');
  await expect.poll(() => svid.tlsOptions().cert).not.toBe(before.cert);
  expect(svid.tlsOptions().ca).toBe(before.ca);
});

test('serves a certificate whose root is not among the trusted ones', async () => {
  await enableRoot('own');
  const foreign = await enableRoot('foreign');
  const certificate = await manageCertificate(cluster.admin, { ...request, mount: 'own', trustMounts: ['foreign'] });
  await certificate.close();
  expect(certificate.tlsOptions().ca.trim()).toBe(foreign.trim());
});

test('replaces a certificate that is dated in the future', async () => {
  await enableRoot('future');
  const [not_before, not_after] = [0, 2_000].map((ms) => new Date(Date.now() + 9 * 3_600_000 + ms).toISOString());
  const role = { allow_any_name: true, key_type: 'ec' };
  await cluster.write('future/roles/web', { ...role, not_before: not_before ?? '', not_after: not_after ?? '' });
  await using resources = new AsyncDisposableStack();
  const certificate = resources.adopt(await manageCertificate(cluster.admin, { ...request, mount: 'future' }), (one) =>
    one.close(),
  );
  await cluster.write('future/roles/web', { ...role, ttl: '1h' });
  await expect.poll(() => new X509Certificate(certificate.tlsOptions().cert).validFromDate < new Date()).toBe(true);
});
