// Pebble, the ACME server that Let's Encrypt publishes for tests.
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { OutboundRequest } from '@lockstep/contract/outbound-request';
import { outboundFetch } from '@lockstep/server/outbound-fetch';
import { reservePorts } from './cluster/ports.ts';
import { type ServerProgram, startServerProgram } from './server-program.ts';
import { createTemporaryFolder } from './temporary-folder.ts';
import { waitTimeoutMs, waitUntil } from './wait.ts';

export interface PebbleOptions {
  /** The `host:port` of the resolver with which Pebble validates challenges. */
  readonly dnsServer: string;
  /** Replaces keys of the `pebble` object in its configuration, such as `profiles`. */
  readonly config?: object;
  /** Replaces its variables. By default, it rejects no valid nonce, reuses no authorization, and does not pause. */
  readonly env?: { readonly [name: `PEBBLE_${string}`]: string };
}

export interface Pebble extends ServerProgram {
  readonly directoryUrl: string;
  /** The certificate of Pebble's own listeners, in PEM. */
  readonly tlsCertificate: string;
  /** The root of the certificates that Pebble issues, in PEM. */
  readonly rootCertificate: string;
  /** Calls the management API, with a path such as `/cert-status-by-serial/SERIAL`. */
  readonly manage: (path: string, request?: OutboundRequest) => Promise<Response>;
}

export const hasPebble: boolean = spawnSync('pebble', ['-version']).status === 0;

/** Runs Pebble on loopback, in its strict mode. */
export async function startPebble({ dnsServer, config, env }: PebbleOptions): Promise<Pebble> {
  const folder = createTemporaryFolder('lockstep-pebble-');
  const { http: port, grpc: managementPort } = await reservePorts();
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem';
  const names = '-subj /CN=pebble -addext subjectAltName=IP:127.0.0.1,DNS:localhost';
  execFileSync('openssl', `req -x509 ${key} ${names} -out tls.pem`.split(' '), { cwd: folder.path, stdio: 'pipe' });
  const pebble = {
    listenAddress: `127.0.0.1:${port}`,
    managementListenAddress: `127.0.0.1:${managementPort}`,
    certificate: 'tls.pem',
    privateKey: 'key.pem',
    keyAlgorithm: 'ecdsa',
    retryAfter: { authz: 1, order: 1 },
    ...config,
  };
  writeFileSync(join(folder.path, 'pebble.json'), JSON.stringify({ pebble }));
  const variables = { PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '0', PEBBLE_AUTHZREUSE: '0', ...env };
  const assignments = Object.entries(variables).map(([name, value]) => `${name}=${value}`);
  const command = ['env', ...assignments, 'pebble', '-strict', '-config', 'pebble.json', '-dnsserver', dnsServer];
  const program = await startServerProgram(command, folder, /ACME directory available/);

  const tlsCertificate = readFileSync(join(folder.path, 'tls.pem'), 'utf8');
  const send = (url: string, request?: OutboundRequest): Promise<Response> =>
    outboundFetch(url, { ...request, ca: tlsCertificate }, AbortSignal.timeout(waitTimeoutMs));
  const manage: Pebble['manage'] = (path, request) => send(`https://${pebble.managementListenAddress}${path}`, request);
  const directoryUrl = `https://${pebble.listenAddress}/dir`;
  // Pebble logs its addresses before it listens.
  await waitUntil(() => send(directoryUrl).catch(() => undefined));
  const root = await waitUntil(() => manage('/roots/0').catch(() => undefined));
  return { ...program, directoryUrl, tlsCertificate, rootCertificate: await root.text(), manage };
}
