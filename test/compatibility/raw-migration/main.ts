// `npm run test:system -- raw-migration [--server PROGRAM]…` fills a real OpenBao and a real HashiCorp Vault with every
// supported engine and auth method. It migrates each with `--raw` under client load, kills the importer at several
// points, stops the source, and checks that every credential still works.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, request as sendHttpRequest } from 'node:http';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { startProvider } from '@lockstep/auth/jwt/provider.fixture';
import { startApiServer } from '@lockstep/auth/kubernetes/api-server.fixture';
import { startLdapServer } from '@lockstep/auth/ldap/slapd.fixture';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { startPostgresql } from '@lockstep/engine-database/test-servers/postgresql.fixture';
import { findMotoServerCommand } from '@lockstep/seal/aws-kms/moto.fixture';
import { isolateNetwork } from '../../../scripts/isolate-network.ts';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import { startAwsAccounts } from '../../support/aws-accounts.fixture.ts';
import * as engines from '../../support/migration/engine-scenarios.fixture.ts';
import * as logins from '../../support/migration/login-scenarios.fixture.ts';
import { type MountScenario, VaultApi } from '../../support/migration/mount-scenario.fixture.ts';
import { clientInstallDirectory, installClient, vaultInstallation } from '../clients/runner/install.ts';
import { fillRotatingPki } from './rotating-pki.ts';
import { type ReferenceServer, startReferenceServer } from '../../support/reference-server.ts';

/** Pause between a client's rounds, which leaves CPU time for the import. */
const pauseMs = 500;
/** Text that must appear neither in the importer's output nor in the cluster's files. */
const secretPattern = /PRIVATE KEY|\$2a\$10\$|admin-password|a-client-secret|hmac_key/;

/** A request to the cluster after which the importer is killed, before it sees the response. */
type KillPoint = (method: string, path: string) => boolean;

const { values } = parseArgs({ options: { server: { type: 'string', multiple: true } } });
if (values.server === undefined) await installClient(vaultInstallation);
isolateNetwork();
const programs = values.server ?? ['bao', join(clientInstallDirectory, vaultInstallation.name, 'bin', 'vault')];
for (const program of programs) await migrate(program);
console.log(`${programs.length} passed, 0 failed`);

async function migrate(program: string): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const source = await startReferenceServer({ program, raftNodes: 1, config: { raw_storage_endpoint: true } });
  resources.defer(source.close);
  const scenarios = await fill(new VaultApi([source.address], source.rootToken), resources);
  console.log(`== filled ${source.version}: ${scenarios.map(({ path }) => path).join(', ')}`);
  const cluster = resources.use(await TestCluster.start({ nodes: 3, hasKv: true }));
  const api = new VaultApi(
    cluster.nodes.map(({ http }) => http),
    cluster.rootToken,
  );
  await api.write('sys/forwarding', { address: source.address, token: source.rootToken });
  const run = (args: string, killPoint?: KillPoint): Promise<void> => runImporter({ source, cluster }, args, killPoint);
  await run('--forward');
  await underLoad(api, scenarios, async () => {
    for (const path of ['import/secret-ids/', 'import/issuers/', 'import/certs', 'import/static-roles/'])
      await run('--raw', (_method, requested) => requested.includes(path));
    await run('--raw');
    await run('--raw --switch --mount auth/approle', (method, path) => method === 'POST' && isForwardingEntry(path));
    await run('--raw --switch --mount transit', (method, path) => method === 'DELETE' && isForwardingEntry(path));
    await run('--raw --switch --all');
    // Clients have used up secret IDs here that the source still has.
    await run('--raw');
  });
  await source.close();
  await api.request('DELETE', 'sys/forwarding');
  for (const { verify } of scenarios) await verify(api);
  const { directory } = cluster;
  for (const { name, logged } of cluster.nodes) assert(!secretPattern.test(logged), `the log of ${name}`);
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.log'));
  assert(files.some((name) => name.includes('audit')));
  for (const name of files) assert(!secretPattern.test(readFileSync(join(directory, name), 'latin1')), name);
  console.log(`== stopped the source and verified ${scenarios.length} mounts after ${api.requestCount} requests`);
}

function isForwardingEntry(path: string): boolean {
  return path.includes('sys/forwarding/mounts/');
}

async function fill(source: VaultApi, resources: AsyncDisposableStack): Promise<readonly MountScenario[]> {
  const postgresql = resources.adopt(await startPostgresql(), (server) => server.stop());
  const provider = resources.adopt(await startProvider(), (server) => server.close());
  const kubernetes = resources.adopt(await startApiServer(Date.now), (server) => server.close());
  const scenarios = [
    await logins.fillAppRole(source),
    await engines.fillTransit(source),
    await engines.fillPki(source),
    await fillRotatingPki(source),
    await engines.fillDatabase(source, postgresql),
    await logins.fillUserpass(source),
    await engines.fillKv(source),
    await engines.fillSsh(source),
    await engines.fillTotp(source),
    await logins.fillOidc(source, provider),
    await logins.fillKubernetes(source, kubernetes),
    await logins.fillCert(source),
    await logins.fillLoginMfa(source),
  ];
  // OpenBao 2.7 has no built-in AWS and LDAP auth methods.
  const builtIn = String((await source.read('sys/plugins/catalog')).all['auth']).split(',');
  if (builtIn.includes('aws')) {
    const aws = await startAwsAccounts(findMotoServerCommand() ?? assert.fail('moto must be installed'));
    resources.defer(aws.close);
    scenarios.push(await logins.fillAws(source, aws));
  }
  if (builtIn.includes('ldap')) {
    const ldap = (await startLdapServer()) ?? assert.fail('slapd must be installed');
    resources.defer(ldap.stop);
    scenarios.push(await logins.fillLdap(source, ldap));
  }
  return scenarios;
}

/** Runs `action` while the clients of all mounts work. Any error of a client fails the test. */
async function underLoad(
  api: VaultApi,
  scenarios: readonly MountScenario[],
  action: () => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  const clients = scenarios.map(async ({ work }) => {
    while (work !== undefined && !stop.signal.aborted) await work(api).then(() => setTimeout(pauseMs));
  });
  const results = await Promise.allSettled([action().finally(() => stop.abort()), ...clients]);
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/** Runs `lockstep import vault` through a proxy that kills it at `killPoint`. Without one, it must succeed. */
async function runImporter(
  { source, cluster }: { readonly source: ReferenceServer; readonly cluster: TestCluster },
  args: string,
  killPoint: KillPoint | undefined,
): Promise<void> {
  await using proxy = createServer((request, response) => {
    const { method = '', url = '', headers } = request;
    const forwarded = sendHttpRequest(`${cluster.nodes[0]?.http}${url}`, { method, headers }, (reply) => {
      if (killPoint?.(method, url) === true) child.kill('SIGKILL');
      reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
    });
    request.pipe(forwarded.on('error', () => response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const env = {
    VAULT_ADDR: source.address,
    VAULT_TOKEN: source.rootToken,
    LOCKSTEP_ADDR: `http://127.0.0.1:${Reflect.get(Object(proxy.address()), 'port')}`,
    LOCKSTEP_TOKEN: cluster.rootToken,
  };
  const main = join(repositoryRoot, 'scripts/bundle/cli.cjs');
  const child = spawn(process.execPath, [main, 'import', 'vault', ...args.split(' ')], { env });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  const status = await once(child, 'close');
  proxy.closeAllConnections();
  assert(!secretPattern.test(output), `${args} printed a secret`);
  assert.deepEqual(status, killPoint === undefined ? [0, null] : [null, 'SIGKILL'], `${args}\n${output}`);
  console.log(`${args}: ${killPoint === undefined ? (/writes were held.*/.exec(output)?.[0] ?? 'done') : 'killed'}`);
}
