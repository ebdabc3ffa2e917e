// Three hosts serve a certificate from Pebble with nginx, while clients connect all the time.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { expect, test } from 'vitest';
import { hasBind, startBind } from '../../../support/bind.fixture.ts';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { hasPebble, startPebble } from '../../../support/pebble.fixture.ts';
import { pause, waitUntil } from '../../../support/wait.ts';
import {
  configureAgent,
  declareService,
  isReady,
  runLockstep,
  waitForService,
} from '../../workloads/agent/services.fixture.ts';
import { HostMachine } from '../../workloads/hosts/enrolled-host.fixture.ts';
import { createTeam, manageServices, prepareNamespace, rule } from '../../workloads/services/team.fixture.ts';
import {
  challengeName,
  countPebbleLines,
  enablePublicCa,
  readPebbleStatus,
  shopNames,
  toAccount,
  toZone,
  waitForCertificate,
} from './public-ca.fixture.ts';

const hasNginx = spawnSync('nginx', ['-v']).status === 0;
const lifetimeSeconds = 60;

/** Starts an agent and nginx, and returns nginx's port. */
async function startWebHost(resources: AsyncDisposableStack, node: TestNode, name: string): Promise<number> {
  const machine = resources.use(await HostMachine.enrollIn(node, 'web', name));
  const { http: port } = await reservePorts();
  const file = join(machine.folder, 'run/shop-web/tls.pem');
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path temp;`);
  const server = `listen 127.0.0.1:${port} ssl; ssl_certificate ${file}; ssl_certificate_key ${file}; return 200;`;
  const config = `daemon off; pid nginx.pid; events {} http { access_log off; ${paths.join(' ')} server { ${server} } }`;
  writeFileSync(join(machine.folder, 'nginx.conf'), config);
  const pidFile = join(machine.folder, 'nginx.pid');
  const reload = ['sh', '-c', `test ! -s ${pidFile} || kill -HUP $(cat ${pidFile})`];
  configureAgent(machine, { services: { 'shop-web': { reload } } });
  await machine.startAgent();
  await waitForService(machine, 'shop-web', isReady);
  const nginx = spawn('nginx', ['-p', machine.folder, '-c', 'nginx.conf', '-e', 'error.log'], { stdio: 'inherit' });
  resources.defer(async () => {
    if (nginx.kill()) await once(nginx, 'exit');
  });
  return port;
}

/** Verifies the chain, the dates and the wildcard, and returns the serial number. */
async function shakeHands(port: number, ca: string): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, ca, servername: 'www.shop.example.com' });
  try {
    await once(socket, 'secureConnect');
    return socket.getPeerCertificate().serialNumber;
  } finally {
    socket.destroy();
  }
}

test('nginx on three hosts serves a wildcard certificate through five renewals and a theft', {
  timeout: 500_000,
}, async ({ skip }) => {
  skip(!hasBind || !hasPebble || !hasNginx, 'BIND, Pebble or nginx is not installed');
  await using resources = new AsyncDisposableStack();
  const bind = resources.use(await startBind({ 'example.com': [] }));
  const profiles = { default: { description: '', validityPeriod: lifetimeSeconds } };
  const pebble = resources.use(await startPebble({ dnsServer: bind.server, config: { profiles } }));
  const node = resources.adopt(await startTestNode({ hasTls: true }), (one) => one.close());
  const root = node.client;
  await prepareNamespace(root);
  await enablePublicCa(root, toAccount(pebble), toZone(bind));
  const rules = rule('public/certificates/shop/*', 'create update read') + rule('public/keys/shop/*', 'read');
  const team = await createTeam(root, 'shop', manageServices + rules);
  await team.write('public/certificates/shop/web', { names: shopNames });
  await declareService(node, 'shop-web', { files: { 'tls.pem': { from: 'public/keys/shop/web', format: 'pem' } } });
  const ports = await Promise.all(['web-1', 'web-2', 'web-3'].map((name) => startWebHost(resources, node, name)));
  for (const port of ports) await waitUntil(() => shakeHands(port, pebble.rootCertificate).catch(() => false));

  const failures: unknown[] = [];
  const serials = ports.map(() => new Set<string>());
  const stop = new AbortController();
  resources.defer(() => stop.abort());
  const clients = ports.map(async (port, index) => {
    for (; !stop.signal.aborted; await pause(50))
      await shakeHands(port, pebble.rootCertificate).then(
        (serial) => serials[index]?.add(serial),
        (error: unknown) => failures.push(error),
      );
  });
  for (let count = 2; count <= 6; count++) await waitUntil(() => serials.every(({ size }) => size >= count));
  expect(countPebbleLines(pebble, 'Added order')).toBe(6);

  const stolen = await waitForCertificate(team, ({ version }) => version === 6);
  const { out } = await runLockstep(node, 'contain --yes --rotate web-1');
  expect(out).toContain('Requested a new key for public/keys/shop/web');
  await waitUntil(() => serials.slice(1).every(({ size }) => size === 7));
  await expect.poll(() => readPebbleStatus(pebble, stolen.serial_number)).toBe('Revoked');
  stop.abort();
  await Promise.all(clients);
  expect([failures, serials[0]?.size]).toEqual([[], 6]);
  await expect.poll(() => bind.listTxtValues(challengeName)).toEqual([]);
});
