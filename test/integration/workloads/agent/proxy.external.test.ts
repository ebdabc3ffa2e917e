// The proxy connects from 127.0.0.2, and the token works only from there, so a direct request is denied.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type JsonObject, openHttpClient } from '@lockstep/client';
import { requireAppliedOutcome, requireText } from '@lockstep/client/rotation/responses';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { docCommandEnv } from '../../../docs/page-commands.ts';
import { reservePorts } from '../../../support/cluster/ports.ts';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-proxy-'));
let node: TestNode;
let proxy: ChildProcess;
let proxyHost: string;
let settings: NodeJS.ProcessEnv;

beforeAll(async () => {
  node = await startTestNode({ hasTls: true });
  const admin = openHttpClient({ addresses: [node.http], caFile: node.caFile, token: node.rootToken });
  const write = async (path: string, data: JsonObject) =>
    requireAppliedOutcome(await admin.request('write', path, data));
  await write('sys/mounts/secret', { type: 'kv' });
  await write('secret/app', { KEY: 'value' });
  await write('sys/policies/acl/all', { policy: 'path "*" { capabilities = ["read", "sudo"] }' });
  await write('auth/token/roles/proxied', { token_bound_cidrs: '127.0.0.2/32', allowed_policies: 'all' });
  const { auth = {} } = await write('auth/token/create/proxied', {});
  writeFileSync(join(folder, '.vault-token'), requireText(auth, 'client_token'));
  admin.close();

  mkdirSync(join(folder, 'authorities/nested'), { recursive: true });
  cpSync(node.caFile, join(folder, 'ca'));
  symlinkSync('../../ca', join(folder, 'authorities/nested/link'));
  symlinkSync('nested', join(folder, 'authorities/..data'));

  const { http: port } = await reservePorts();
  writeFileSync(
    join(folder, 'proxy.conf'),
    `Port ${port}\nListen 127.0.0.1\nBind 127.0.0.2\nBasicAuth user hunter2\nTimeout 600\n`,
  );
  proxy = spawn('tinyproxy', ['-d', '-c', join(folder, 'proxy.conf')]);
  let log = '';
  proxy.stdout?.on('data', (chunk: Buffer) => (log += chunk.toString()));
  await waitUntil(() => log.includes('Accepting connections'), 'the proxy to listen');
  proxyHost = `127.0.0.1:${port}`;
  settings = {
    VAULT_ADDR: node.http,
    VAULT_CAPATH: 'authorities',
    VAULT_PROXY_ADDR: `http://user:hunter2@${proxyHost}`,
  };
});
afterAll(async () => {
  proxy.kill('SIGKILL');
  await node.close();
  rmSync(folder, { recursive: true });
});

function lockstep(line: string, variables: NodeJS.ProcessEnv = {}) {
  const env = { ...docCommandEnv, HOME: folder, ...settings, ...variables };
  const child = spawn('node', [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...line.split(' ')], {
    cwd: folder,
    env,
  });
  onTestFinished(() => void child.kill());
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  return { child, getOutput: () => output, ended: once(child, 'close').then(([status]) => ({ status, output })) };
}

it.each([
  ['without the proxy', () => ({ VAULT_PROXY_ADDR: '' }), /permission denied/],
  ['without the CA', () => ({ VAULT_CAPATH: '' }), /cannot connect .*authority that is not known/s],
  ['for another name', () => ({ VAULT_TLS_SERVER_NAME: 'other.invalid' }), /certificate is for another name/],
  [
    'with a wrong password',
    () => ({ VAULT_PROXY_ADDR: `http://user:hunter3@${proxyHost}` }),
    /refused with status 40[17]/,
  ],
  [
    'with HTTPS_PROXY and no password',
    () => ({ VAULT_ADDR: 'https://node.invalid', VAULT_PROXY_ADDR: '', HTTPS_PROXY: proxyHost }),
    /through the proxy http:\/\/127.*status 407.*HTTPS_PROXY/s,
  ],
])('fails %s', async (_name, getVariables, message) => {
  const { status, output } = await lockstep('read secret/app', getVariables()).ended;
  expect([status, output]).toEqual([2, expect.stringMatching(message)]);
  expect(output).not.toContain('hunter');
});

it('keeps the time limit of a request if the proxy does not respond', async () => {
  const { http: port } = await reservePorts();
  const silent = createServer((socket) => socket.resume()).listen(port, '127.0.0.1');
  onTestFinished(() => void silent.close());
  const { getOutput } = lockstep('read secret/app', {
    VAULT_PROXY_ADDR: `127.0.0.1:${port}`,
    VAULT_CLIENT_TIMEOUT: '1',
  });
  await expect.poll(getOutput).toMatch(/cannot connect .*within 1000 ms/);
});

it('serves the CLI and run, with the CA from a folder', async () => {
  expect(await lockstep('kv get -field=KEY secret/app').ended).toEqual({ status: 0, output: 'value' });
  expect(await lockstep('run -env secret/app -- printenv KEY').ended).toEqual({ status: 0, output: 'value\n' });
  expect((await lockstep('read -output-curl-string secret/app').ended).output).toContain(
    `--capath authorities --proxy http://${proxyHost} `,
  );
  expect(await lockstep('snapshot save snapshot').ended).toMatchObject({ status: 0 });
});

it("serves the agent's reads and its subscription", async () => {
  const workloads = { app: { files: { key: { from: 'secret/app', field: 'KEY' } } } };
  const login = { method: 'token', token_file: '.vault-token' };
  writeFileSync(join(folder, 'agent.yaml'), JSON.stringify({ directory: 'run', login, workloads }));
  const { child, getOutput, ended } = lockstep('agent -config agent.yaml');
  await expect.poll(() => readFileSync(join(folder, 'run/app/key'), 'utf8')).toBe('value');
  await expect.poll(getOutput).toContain('subscribed to changes');
  child.kill();
  expect(await ended).toMatchObject({ status: 0 });
});
