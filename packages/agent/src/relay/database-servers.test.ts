import { Socket } from 'node:net';
import { rootCertificates, TLSSocket } from 'node:tls';
import { expect, test } from 'vitest';
import { DatabaseServers } from './database-servers.ts';

test.for([
  ['verify-full', 'the system', true],
  ['verify-ca', 'tls_ca', true],
  // Anyone can get a certificate for some name from a public CA.
  ['verify-ca', 'the system', false],
  ['require', 'the system', false],
] as const)('with sslmode=%s and the CAs of %s, the permission to reveal the password is %s', ([sslmode, cas, may]) => {
  const host = { host: 'db', port: 5432, server_name: 'db' };
  const servers = new DatabaseServers({
    protocol: 'postgresql',
    hosts: [host],
    database: 'shop',
    target: 'any',
    connect_timeout_ms: 0,
    parameters: { sslmode },
    tls_ca: cas === 'tls_ca' ? rootCertificates[0]! : '',
    allows_cleartext_password: false,
  });
  expect(servers.mayRevealPassword(host, new TLSSocket(new Socket()))).toBe(may);
});
