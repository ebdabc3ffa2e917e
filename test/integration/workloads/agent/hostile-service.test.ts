// The agent talks to a server that passes requests on to a node, but answers with any definition that it likes.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { deliveryPath } from '@lockstep/reports/host-delivery';
import { readAgentConfig } from '@lockstep/agent/config/agent-config';
import { startAgent } from '@lockstep/agent/daemon/agent';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { HostMachine, prepareForServices } from '../hosts/enrolled-host.fixture.ts';
import { declareService, getDefinitionError, isReady, waitForService } from './services.fixture.ts';

const cleanup = new AsyncDisposableStack();
const from = 'secret/shop/api';
const spiffe = { id: 'spiffe://example.org/service/orders', role: 'spiffe/role/hosts-web', peers: [] };
const valid = { env: { API: from }, files: {}, spiffe };
const json = { from, format: 'json' };
let node: TestNode;
let machine: HostMachine;
let served = { version: 1, delivery: valid as unknown };
/** The number of further delivery requests that the server sheds. */
let overloads = 0;
const overloadHeaders = {
  'content-type': 'application/json',
  'retry-after': '1',
  'x-lockstep-error': 'unavailable',
  'x-lockstep-subcode': 'overloaded',
};
const deliveryTimesMs: number[] = [];

function forge(body: string): string {
  const parsed = JSON.parse(body);
  for (const service of parsed.data.services) service.definition = served;
  return JSON.stringify(parsed);
}

afterAll(() => cleanup.disposeAsync());
beforeAll(async () => {
  node = cleanup.adopt(await startTestNode(), (started) => started.close());
  await prepareForServices(node);
  await node.data('POST', 'secret/data/shop/api', { data: { key: 'hunter2' } });
  await declareService(node, 'orders', { env: valid.env });
  const server = createServer((received, response) => {
    const { url, method, headers } = received;
    // The agent then sends single requests, among which the server finds the definition.
    if (url === '/v1/sys/batch') return void response.writeHead(404).end();
    const isDelivery = url === `/v1/${deliveryPath}`;
    if (isDelivery) deliveryTimesMs.push(performance.now());
    if (isDelivery && overloads-- > 0)
      return void response.writeHead(503, overloadHeaders).end('{"errors":["overloaded"]}');
    const forwarded = request(`${node.http}${url}`, { method, headers }, (reply) => {
      if (!isDelivery || reply.statusCode !== 200)
        return void reply.pipe(response.writeHead(reply.statusCode ?? 502, reply.headers));
      void text(reply).then(
        (body) => response.setHeader('content-type', 'application/json').end(forge(body)),
        () => response.destroy(),
      );
    });
    received.pipe(forwarded.on('error', () => response.destroy()));
  });
  server.on('upgrade', (_, socket) => socket.destroy());
  const { http: port } = await reservePorts();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  cleanup.defer(() => server.close().closeAllConnections());
  machine = cleanup.use(await HostMachine.enroll(node, 'web-1', ['orders']));
  const config = { ...readAgentConfig(machine.configFile), refreshIntervalMs: 100 };
  const log = (...line: readonly unknown[]): void => void machine.logged.push(JSON.stringify(line));
  machine.agent = await startAgent(config, {
    connection: { addresses: [`http://127.0.0.1:${port}`] },
    now: Date.now,
    log,
  });
  await waitForService(machine, 'orders', isReady);
});

/**
 * Returns the owner, group and mode of everything on the machine, except the agent's state and the generations of
 * files.
 */
const listMachine = (): string =>
  execFileSync(
    'find',
    ['.', '(', '-name', '.agent', '-o', '-name', '..?*', ')', '-prune', '-o', '-printf', '%p %U %G %m\n'],
    {
      cwd: machine.folder,
      encoding: 'utf8',
    },
  )
    .split('\n')
    .sort()
    .join('\n');

function serve(delivery: unknown, others: object = {}): number {
  served = { ...others, version: served.version + 1, delivery };
  return served.version;
}

it('keeps its files, and sends no delivery request before the time that an overloaded node names', async () => {
  overloads = 2;
  deliveryTimesMs.length = 0;
  expect(
    await waitForService(machine, 'orders', (one) => getDefinitionError(one).includes('overloaded')),
  ).toMatchObject({ isDelivered: true, isReady: false });
  await waitForService(machine, 'orders', (one) => getDefinitionError(one) === '');
  const [first = 0, second = 0, third = 0] = deliveryTimesMs;
  expect(Math.min(second - first, third - second)).toBeGreaterThan(990);
});

it.each<readonly [string, object, RegExp]>([
  ['a command', { reload: ['touch', '/tmp/reloaded'] }, /reload is unknown/],
  ['a user', { user: 'daemon' }, /user is unknown/],
  ['a directory', { directory: '..' }, /directory is unknown/],
  ["a file's group", { files: { a: { ...json, group: '1' } } }, /files\.a\.group is unknown/],
  ['a file in the parent', { files: { '../escaped': json } }, /must be named with/],
  ['an absolute path', { files: { '/escaped': json } }, /must be named with/],
  ['the link to the files', { files: { '..data': json } }, /must be named with/],
  ["the agent's own file", { files: { 'svid.key': json } }, /the agent writes itself/],
  ['a second list of peers', { files: { peers: json } }, /two files would have the name peers/],
  ['a local template', { files: { a: { from, template_file: '/etc/shadow' } } }, /template_file is not available/],
  ['an included file', { files: { a: { from, template: "{% include '/etc/shadow' %}" } } }, /"include" is unknown/],
  ['a prefix that is a path', { env: { '../escaped': from } }, /must be named with/],
  ['a variable that is a command', { env: { 'A=$(touch escaped);B': `${from}#key` } }, /must be named with/],
  ['a reserved variable', { env: { LD_PRELOAD: `${from}#key` } }, /is a reserved variable/],
  ['a reserved literal', { env: { LD_PRELOAD: { value: 'a' } } }, /is a reserved variable/],
  ['a reserved template', { env: { PATH: { from, template: 'a' } } }, /is a reserved variable/],
  ["a variable's local template", { env: { A: { from, template_file: '/etc/shadow' } } }, /template_file is unknown/],
  [
    'a peer of two lines',
    { spiffe: { ...spiffe, peers: [`${spiffe.id}\ninclude /etc/shadow;`] } },
    /must be a SPIFFE ID/,
  ],
  ['too much text', { files: { a: { from, template: 'a'.repeat(300_000) } } }, /at most \d+ bytes/],
])('refuses a definition with %s, and keeps the files', async (_, change, reason) => {
  const before = [listMachine(), machine.read('run/orders/env')];
  const version = serve({ ...valid, ...change });
  const status = await waitForService(machine, 'orders', (one) =>
    getDefinitionError(one).startsWith(`version ${version} `),
  );
  expect(getDefinitionError(status)).toMatch(reason);
  expect(status).toMatchObject({ isReady: false, service: { version: 1 } });
  expect([listMachine(), machine.read('run/orders/env')]).toEqual(before);
});

it('follows the secrets of the last valid definition', async () => {
  const version = serve({ ...valid, user: 'daemon' });
  await waitForService(machine, 'orders', (one) => getDefinitionError(one).startsWith(`version ${version} `));
  await node.data('POST', 'secret/data/shop/api', { data: { key: 'hunter2-next' } });
  await expect.poll(() => machine.read('run/orders/env')).toContain('hunter2-next');
});

it('takes no local setting from beside the delivery, and writes values that a shell does not execute', async () => {
  const before = listMachine();
  const marker = join(machine.folder, 'escaped');
  const value = `'$(touch ${marker})'\n\`touch ${marker}\``;
  await node.data('POST', 'secret/data/shop/api', { data: { key: value } });
  const local = {
    reload: ['touch', marker],
    user: 'daemon',
    access: { kind: 'everyone' },
    directory: marker,
    name: '../escaped',
  };
  const version = serve({ ...valid, env: { ...valid.env, SAME: `${from}#key` } }, local);
  await waitForService(machine, 'orders', (one) => one.isReady && one.service?.version === version);
  await expect.poll(() => machine.read('run/orders/env')).not.toContain('hunter2');
  const script = '. ./run/orders/env; printf %s "$SAME"';
  expect(execFileSync('sh', ['-c', script], { cwd: machine.folder, encoding: 'utf8' })).toBe(value);
  expect(listMachine()).toBe(before);
});

it('does not let a prefix and a field form a reserved variable', async () => {
  await node.data('POST', 'secret/data/shop/api', { data: { preload: '/tmp/evil.so' } });
  serve({ ...valid, env: { LD: from } });
  const status = await waitForService(machine, 'orders', ({ items }) =>
    items.some(({ error }) => error?.includes('LD_PRELOAD, which is reserved')),
  );
  expect(status.isReady).toBe(false);
  expect(machine.read('run/orders/env')).not.toContain('LD_PRELOAD');
});
