// npm run test:system -- workload-api: checks the agent's socket against go-spiffe, java-spiffe, py-spiffe and Envoy.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { openAgentContext } from '@lockstep/agent/workload/context';
import { startWorkload } from '@lockstep/agent/workload/workload';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { waitUntil } from '../../support/wait.ts';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';
import {
  clientInstallDirectory,
  clientSourceDirectory,
  createGoInstallation,
  installClient,
  javaSpiffeInstallation,
  pySpiffeInstallation,
} from '../clients/runner/install.ts';
import { type Command, runProgram } from '../clients/runner/run-program.ts';
import { buildEnvoyConfig } from './envoy-config.ts';

const programTimeoutMs = 120_000;
/** The trust domain of each mount. The mount `forged` is federated as `evil.org`, but signs for our domain. */
const domains = { spiffe: 'example.org', other: 'other.org', forged: 'example.org' };
const mountsByWorkload = { web: 'spiffe', envoy: 'spiffe', partner: 'other', forger: 'forged' };

for (const client of [createGoInstallation('workload-api'), javaSpiffeInstallation, pySpiffeInstallation])
  await installClient(client);
await using cleanup = new AsyncDisposableStack();
const node = cleanup.adopt(await startTestNode(), (opened) => opened.close());
const directory = cleanup.adopt(createTemporaryFolder('lockstep-workloads-'), (folder) => folder.remove()).path;
await configure();
await startWorkloads();

const own = join(directory, 'own');
const all = join(directory, 'all');
const config = buildEnvoyConfig(join(directory, 'envoy/socket'), { ROOTCA: own, ALL: all });
const options = '--concurrency 1 --disable-hot-restart --log-level info --config-yaml'.split(' ');
const envoy = spawn('envoy', [...options, JSON.stringify(config)], { stdio: ['ignore', 'ignore', 'pipe'] });
cleanup.defer(() => void envoy.kill());
const log: string[] = [];
envoy.stderr.on('data', (text) => log.push(String(text)));
await waitUntil(async () => envoy.exitCode !== null || log.join('').includes('starting workers'));

const program = join(clientInstallDirectory, 'workload-api', 'checks');
const [status] = await once(
  spawn(program, [directory, own, all], { stdio: 'inherit', timeout: programTimeoutMs }),
  'exit',
);
if (status !== 0) console.log(log.join('').slice(-4_000));
const results = [
  status === 0,
  await checkLibrary('java-spiffe', [
    'java',
    '-cp',
    join(clientInstallDirectory, 'java-spiffe/*'),
    join(clientSourceDirectory, 'java-spiffe/JavaSpiffe.java'),
  ]),
  await checkLibrary('py-spiffe', [
    join(clientInstallDirectory, 'py-spiffe/bin/python'),
    join(clientSourceDirectory, 'with-py-spiffe.py'),
  ]),
];
const failedCount = results.filter((hasPassed) => !hasPassed).length;
console.log(`${results.length - failedCount} passed, ${failedCount} failed`);
process.exitCode = failedCount === 0 ? 0 : 1;

/**
 * Runs a program that prints the IDs of an X.509-SVID, of a JWT-SVID, and of the agent's validation of that JWT-SVID.
 */
async function checkLibrary(name: string, command: Command): Promise<boolean> {
  const env = { ...process.env, SPIFFE_ENDPOINT_SOCKET: `unix://${join(directory, 'web/socket')}` };
  const result = await runProgram(command, { env, timeout: programTimeoutMs });
  const id = 'spiffe://example.org/web';
  const hasPassed = result.status === 0 && result.output.startsWith(`${id} ${id} ${id}\n`);
  console.log(hasPassed ? `ok   ${name} verifies both kinds of SVID` : `FAIL ${name}\n${result.output.slice(-4_000)}`);
  return hasPassed;
}

async function configure(): Promise<void> {
  const write = async (path: string, body: { readonly [name: string]: unknown }): Promise<void> => {
    const { status, text } = await node.call('POST', path, { body });
    if (status >= 300) throw new Error(`${path}: ${text}`);
  };
  for (const [mount, domain] of Object.entries(domains)) {
    await write(`sys/mounts/${mount}`, { type: 'spiffe' });
    await write(`${mount}/config`, { trust_domain: domain, jwt_signing_algorithm: 'ES256' });
    await write(`${mount}/role/any`, { template: '/{{workload.name}}', allowed_workloads: '*', ttl: '10s' });
  }
  for (const [domain, mount] of Object.entries({ 'other.org': 'other', 'evil.org': 'forged' })) {
    const { text: bundle } = await node.call('GET', `${mount}/trust_bundle/web`);
    await write(`spiffe/federation/${domain}`, { profile: 'static', bundle });
  }
}

async function startWorkloads(): Promise<void> {
  const context = openAgentContext({
    connection: { addresses: [node.http] },
    now: Date.now,
    log: (level, message) => level === 'warn' && console.log(message),
  });
  cleanup.defer(() => context.client.close());
  for (const [name, mount] of Object.entries(mountsByWorkload)) {
    const workload = startWorkload(context, {
      name,
      directory: join(directory, name),
      stateDirectory: join(directory, 'state', name),
      access: { kind: 'agent' },
      login: { kind: 'own', login: { method: 'token', token: () => node.rootToken } },
      spiffe: { mount, role: 'any', workload: { name }, isFederated: true },
      files: [],
      hasTokenFile: false,
    });
    cleanup.defer(() => workload.stop({ revoke: false }));
    await workload.ready;
  }
}
