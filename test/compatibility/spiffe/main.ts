// npm run test:system -- spiffe: checks the SPIFFE engine and login against go-spiffe, and keeps two Go programs in
// mutual TLS while the CAs rotate: in a mount with its own roots, and in one below a PKI mount.
// OpenSSL and Java verify their chains too.
import { type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { verifyChains } from '../../support/verify-chains.ts';
import { clientInstallDirectory, createGoInstallation, installClient } from '../clients/runner/install.ts';

/** Deadline of each Go program. An issuer below the parent's second root becomes active after at most 110 seconds. */
const programTimeoutMs = 240_000;
// On a busy machine, generating an RSA key could use up the seconds for which a successor is published.
const config = {
  trust_domain: 'example.org',
  key_lifetime: '20s',
  bundle_refresh_hint: '1s',
  jwt_signing_algorithm: 'ES256',
};
const role = { template: '/{{workload.name}}', allowed_workloads: '*', ttl: '10s' };
const setup = {
  'sys/mounts/spiffe': { type: 'spiffe' },
  // The checks read the bundle once, so their mount must not rotate meanwhile.
  'spiffe/config': { trust_domain: 'example.org' },
  'spiffe/role/any': { ...role, ttl: '5m' },
  'sys/mounts/own': { type: 'spiffe' },
  'own/config': config,
  'own/role/any': role,
  'sys/mounts/pki': { type: 'pki' },
  'pki/root/generate/internal': { common_name: 'Root', key_type: 'ec', ttl: '120s' },
  'pki/config/rotation': { enabled: true, ttl: '120s' },
  'sys/mounts/child': { type: 'spiffe' },
  'pki/delegations/child': { mount: 'child', common_name: 'Workloads', max_ttl: '40s' },
  'child/config': { ...config, parent: 'pki' },
  'child/role/any': role,
};

await installClient(createGoInstallation('go-spiffe'));
const node = await startTestNode({ hasTls: true });
const program = join(clientInstallDirectory, 'go-spiffe', 'checks');
const getOptions = (mount: string): SpawnOptions => ({
  env: { LOCKSTEP_ADDR: node.http, LOCKSTEP_CACERT: node.caFile, LOCKSTEP_TOKEN: node.rootToken, MOUNT: mount },
  timeout: programTimeoutMs,
});
try {
  for (const [path, body] of Object.entries(setup)) {
    const { status, text } = await node.call('POST', path, { body });
    if (status >= 300) throw new Error(`${path}: ${text}`);
  }
  const results = await Promise.all([run('spiffe', 'checks'), runConversation('own'), runConversation('child')]);
  const failed = results.filter((isPassed) => !isPassed).length;
  console.log(`${results.length - failed} passed, ${failed} failed`);
  process.exitCode = failed === 0 ? 0 : 1;
} finally {
  await node.close();
}

async function run(mount: string, ...args: readonly string[]): Promise<boolean> {
  const [status] = await once(spawn(program, args, { ...getOptions(mount), stdio: 'inherit' }), 'exit');
  return status === 0;
}

async function runConversation(mount: string): Promise<boolean> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'lockstep-spiffe-'));
  const samples = join(folder.path, 'samples');
  const server = spawn(program, ['server'], { ...getOptions(mount), stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const { value: address } = await createInterface(server.stdout)[Symbol.asyncIterator]().next();
    if (typeof address !== 'string' || !(await run(mount, 'client', address, samples))) return false;
  } finally {
    server.kill();
  }
  const lines = readFileSync(samples, 'utf8').trimEnd().split('\n');
  await verifyChains(lines.map((line) => JSON.parse(line)));
  console.log(`ok   ${mount}: OpenSSL and Java verify ${lines.length} chains`);
  return true;
}
