import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { encodePem } from '@lockstep/contract/pem';
import { expect, test } from 'vitest';
import { generateNodeKey, createSelfSignedCertificate } from '../../features/cluster/members/cluster-ca.ts';
import { findCertificateProblem } from './listener-certificate.ts';
import { createLogger } from '../../telemetry/log.ts';
import { CertificateReloader } from './certificate-reloader.ts';

const nowMs = Date.UTC(2026, 11, 1);
const random = (size: number): Buffer => randomBytes(size);
const key = await generateNodeKey(random);
const keyPem = encodePem('PRIVATE KEY', key.pkcs8);
const createCertificate = (hosts: readonly string[]): string =>
  encodePem('CERTIFICATE', createSelfSignedCertificate(key, { name: 'node-1', hosts, nowMs, random }));
const certPem = createCertificate(['node-1.example.com']);
const listener = { transport: 'http', tls: { certPem, keyPem }, setCertificate: () => undefined } as const;

function createWithUsage(usage: string): { certPem: string; keyPem: string } {
  const command = `req -x509 -newkey ed25519 -nodes -keyout - -subj /CN=a -addext subjectAltName=DNS:a -addext extendedKeyUsage=${usage}`;
  const pem = execFileSync('openssl', command.split(' '), { encoding: 'utf8', stdio: 'pipe' });
  return { certPem: pem, keyPem: pem };
}

test.each([
  ['a client certificate', createWithUsage('clientAuth'), 'lacks serverAuth'],
  ['a certificate for clients and servers', createWithUsage('clientAuth,serverAuth'), undefined],
  ['a valid certificate', { certPem, keyPem }, undefined],
  ['a certificate without host names', { certPem: createCertificate([]), keyPem }, 'names no host'],
])('validates a listener with %s', (_what, tls, reason) => {
  if (reason === undefined) expect(findCertificateProblem(tls.certPem)).toBeUndefined();
  else expect(findCertificateProblem(tls.certPem)).toContain(reason);
});

test.each([
  [0, ''],
  [-30, 'it is not valid before 20'],
  [365 * 100, 'it expired at 20'],
])('after %i days: "%s"', (days, reason) => {
  let logged = '';
  const log = createLogger({ node: 'node-1', wallMs: () => nowMs, write: (line) => (logged += line) });
  using _reloader = new CertificateReloader({ ...listener, log, wallMs: () => nowMs + days * 86_400_000 });
  if (reason === '') expect(logged).toBe('');
  else expect(JSON.parse(logged)).toMatchObject({ transport: 'http', reason: expect.stringContaining(reason) });
});

test('logs once that the certificate has expired while the node runs', async () => {
  let logged = '';
  let timeMs = nowMs;
  const log = createLogger({ node: 'node-1', wallMs: () => timeMs, write: (line) => (logged += line) });
  using reloader = new CertificateReloader({ ...listener, log, wallMs: () => timeMs });
  timeMs = reloader.status.expiresMs + 1;
  await reloader.reload();
  await reloader.reload();
  expect(logged.match(/certificate-refused-by-clients.*it expired at/g) ?? []).toHaveLength(1);
});
