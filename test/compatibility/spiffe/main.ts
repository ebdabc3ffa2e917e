// npm run test:system -- spiffe: checks the SPIFFE engine and login against go-spiffe, and keeps two Go programs in mutual TLS
// while the root rotates twice.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { openRealNode } from '../../support/real-node.fixture.ts';
import { clientInstallDirectory, createGoInstallation, installClient } from '../clients/runner/install.ts';

/** Deadline of each Go program. The second rotation is due after 47 seconds. */
const programTimeoutMs = 120_000;
const setup = {
  'sys/mounts/spiffe': { type: 'spiffe' },
  'spiffe/config': { trust_domain: 'example.org', key_lifetime: '20s', bundle_refresh_hint: '1s' },
  'spiffe/role/any': { template: '/{{workload.name}}', allowed_workloads: '*', ttl: '10s' },
};

await installClient(createGoInstallation('go-spiffe'));
const node = await openRealNode({ hasTls: true });
const program = join(clientInstallDirectory, 'go-spiffe', 'checks');
const options = {
  env: { LOCKSTEP_ADDR: node.files.http, LOCKSTEP_CACERT: node.caFile, LOCKSTEP_TOKEN: node.rootToken },
  timeout: programTimeoutMs,
};
try {
  for (const [path, body] of Object.entries(setup)) {
    const { status, text } = await node.call('POST', path, { body });
    if (status >= 300) throw new Error(`${path}: ${text}`);
  }
  const results = [await run('checks'), await runConversation()];
  const failed = results.filter((isPassed) => !isPassed).length;
  console.log(`${results.length - failed} passed, ${failed} failed`);
  process.exitCode = failed === 0 ? 0 : 1;
} finally {
  await node.close();
}

async function run(...args: readonly string[]): Promise<boolean> {
  const [status] = await once(spawn(program, args, { ...options, stdio: 'inherit' }), 'exit');
  return status === 0;
}

async function runConversation(): Promise<boolean> {
  const server = spawn(program, ['server'], { ...options, stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    const { value: address } = await createInterface(server.stdout)[Symbol.asyncIterator]().next();
    return typeof address === 'string' && (await run('client', address));
  } finally {
    server.kill();
  }
}
