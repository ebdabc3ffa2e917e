import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:tls';
import { readTestConfig } from '@lockstep/server/node/config/config.fixture';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { createCertificate, transports } from './tls-client.fixture.ts';

const readGroups = (names: unknown): string | undefined =>
  readTestConfig({ http: { address: '127.0.0.1:1', tls_key_exchange_preferences: names } }).http.keyExchangeGroups;

/** Returns what `openssl s_client` prints about a handshake in which it offers `groups`. */
async function runOpenSsl(port: number, groups: string): Promise<string> {
  return await new Promise((resolve) => {
    const args = ['s_client', '-brief', '-connect', `127.0.0.1:${port}`, '-groups', groups];
    execFile('openssl', args, (_error, stdout, stderr) => resolve(stdout + stderr)).stdin?.end();
  });
}

/** Returns the negotiated group. The `openssl` program has no post-quantum groups before version 3.5. */
async function negotiateGroup(port: number, ecdhCurve: string): Promise<unknown> {
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, ecdhCurve });
  onTestFinished(() => void socket.destroy());
  await once(socket, 'secureConnect');
  return socket.getEphemeralKeyInfo();
}

// OpenBao 2.7.2 selects the same groups for the same offers.
describe.each([0, 1])('with %i request workers', (requestWorkers) => {
  const folder = createTemporaryFolder('lockstep-key-exchange-');
  const directory = `${folder.path}/tls`;
  let node: TestNode;
  beforeAll(async () => {
    const keyExchangeGroups = readGroups(['CurveP384', 'X25519', 'X25519MLKEM768']);
    const files = { chain: [`${directory}/tls.crt`], key: `${directory}/tls.key` } as const;
    node = await startTestNode({
      hasTls: true,
      change: ({ http, grpc, ...config }) => {
        const tls = { ...(http.tls ?? expect.unreachable()), files };
        mkdirSync(directory);
        writeFileSync(`${directory}/tls.crt`, tls.certPem);
        writeFileSync(files.key, tls.keyPem);
        const shared = { tls, keyExchangeGroups };
        return { ...config, requestWorkers, http: { ...http, ...shared }, grpc: { ...grpc, ...shared } };
      },
    });
  });
  afterAll(async () => {
    await node.close();
    folder.remove();
  });

  test.each(transports)(
    "the %s listener accepts only the listed groups, and uses the client's key share",
    async (transport) => {
      const { port } = node.config[transport];
      expect(await runOpenSsl(port, 'P-256:P-521')).toContain('alert handshake failure');
      expect(await runOpenSsl(port, 'X25519:P-384')).toMatch(/Temp Key: X25519/);
      expect(await runOpenSsl(port, 'P-384:X25519')).toMatch(/Temp Key: ECDH, secp384r1/);
    },
  );

  test.each(transports)('the %s listener prefers a post-quantum group', async (transport) => {
    const group = await negotiateGroup(node.config[transport].port, 'X25519:X25519MLKEM768');
    expect(group).toMatchObject({ name: 'X25519MLKEM768' });
  });

  test.each(transports)('the %s listener keeps the groups when it reloads its certificate', async (transport) => {
    const { port } = node.config[transport];
    rmSync(directory, { recursive: true });
    createCertificate(directory, `new-${transport}`);
    await node.server.reloadCertificates();
    expect(await runOpenSsl(port, 'X25519')).toContain(`new-${transport}`);
    expect(await runOpenSsl(port, 'P-256')).toContain('alert handshake failure');
  });
});

test.each([undefined, []])("keeps the host's groups if the setting is %j", (names) => {
  expect(readGroups(names)).toBeUndefined();
});

test("accepts each of OpenBao's names, and repeated names", () => {
  const postQuantum = ['MLKEM1024', 'SecP256r1MLKEM768', 'SecP384r1MLKEM1024', 'X25519MLKEM768'];
  const groups = readGroups(['CurveP256', 'CurveP384', 'CurveP521', 'X25519', 'X25519', ...postQuantum]);
  expect(groups).toBe(`${postQuantum.join(':')}/P-256:P-384:P-521:X25519`);
});

test.each(['x25519', 'P-256', 'MLKEM768', 'X25519:X448', ''])("rejects the name %j with OpenBao's message", (name) => {
  expect(() => readGroups([name])).toThrow(
    `http.tls_key_exchange_preferences value "${name}" not supported, please select from ` +
      '[CurveP256 CurveP384 CurveP521 MLKEM1024 SecP256r1MLKEM768 SecP384r1MLKEM1024 X25519 X25519MLKEM768]',
  );
});

test.each(['X25519', null])('rejects %j, which is not a list', (names) => {
  expect(() => readGroups(names)).toThrow('http.tls_key_exchange_preferences must be a list');
});
