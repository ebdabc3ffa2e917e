import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  findHost,
  HostMachine,
  prepareForServices,
} from '@lockstep/test/integration/workloads/hosts/enrolled-host.fixture';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type CliResult, createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { decodeEnrollmentToken, encodeEnrollmentToken } from './enrollment-token.ts';

const node = await startTestNode({
  hasTls: true,
  // Like a node with the cluster's own CA, present the whole chain.
  change: (config) => {
    const { tls } = config.http;
    return {
      ...config,
      http: {
        ...config.http,
        tls: tls && {
          keyPem: tls.keyPem,
          certPem: `${tls.certPem}\n${readFileSync(join(config.dataDirectory, '../../ca.pem'), 'utf8')}`,
        },
      },
    };
  },
});

function run(line: string): Promise<CliResult> {
  const environment = { LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken, LOCKSTEP_CACERT: node.caFile };
  return runCli(line, createTerminal(node.folder, environment));
}

async function invite(args: string): Promise<string> {
  const { code, out, err } = await run(`host invite ${args}`);
  expect(code, err).toBe(0);
  return out;
}

/** Runs `agent enroll` without any variable, and passes the token on stdin. */
function enroll(
  { folder, configFile }: Pick<HostMachine, 'folder' | 'configFile'>,
  token: string,
  ...args: readonly string[]
): Promise<CliResult> {
  const terminal = { ...createTerminal(folder, {}), readStdin: async () => token };
  return runCli(['agent', 'enroll', `-config=${configFile}`, ...args], terminal);
}

beforeAll(async () => {
  await prepareForServices(node);
  await node.data('POST', 'secret/data/shop/orders', { data: { key: 'first' } });
  await node.data('POST', 'sys/services/orders', {
    owner: 'shop',
    runs_on: { hosts: 'web' },
    env: { API: 'secret/shop/orders' },
  });
});
afterAll(() => node.close());

describe('enrollment', () => {
  test('a token works once, and writes a private secret ID beside the existing settings', async () => {
    const token = await invite('-group web web-1');
    expect(decodeEnrollmentToken(token).trust.kind).toBe('hash');
    expect(await findHost(node, 'web-1')).toMatchObject({ state: 'invited', last_contact_time: null });
    const machine = new HostMachine(node);
    const thief = new HostMachine(node);
    writeFileSync(machine.configFile, '# Kept.\ndirectory: run\nnamespace: old\nservices: [billing]\n');
    expect(await enroll(machine, token, '-service=orders', '-service=billing')).toMatchObject({ code: 0, err: '' });
    expect(machine.read('agent.yaml')).toMatch(
      /^# Kept.\ndirectory: run\nservices: \[ ?billing, orders ?\]\nhost: web-1\n/,
    );
    expect(machine.read('agent-ca.pem').trim()).toBe(readFileSync(node.caFile, 'utf8').trim());
    expect(statSync(join(machine.folder, 'agent-secret-id')).mode & 0o777).toBe(0o600);
    expect(node.audited).not.toContain(machine.read('agent-secret-id').trim());
    expect(await findHost(node, 'web-1')).toMatchObject({
      group: 'web',
      state: 'enrolled',
      last_contact_time: expect.any(String),
    });
    expect((await run('access web-1')).out).toContain('hosts-web');

    expect(await enroll(thief, token)).toMatchObject({ code: 2, err: expect.stringContaining('was used') });
    expect(readdirSync(thief.folder)).toEqual(['agent.yaml']);
    expect((await run('host invite -group db web-1')).err).toContain('first run lockstep host remove web-1');
  });

  test('keeps the token valid after a wrong CA hash, an unwritable file or an invalid configuration', async () => {
    const token = await invite('-group web web-2');
    const machine = new HostMachine(node);
    const forged = encodeEnrollmentToken({
      ...decodeEnrollmentToken(token),
      trust: { kind: 'hash', value: '0'.repeat(64) },
    });
    expect(await enroll(machine, forged)).toMatchObject({
      code: 2,
      err: expect.stringContaining('does not present the CA'),
    });
    expect((await enroll(machine, token.slice(0, -20))).err).toContain('truncated');
    expect(
      (await enroll({ folder: machine.folder, configFile: `${machine.configFile}/below.yaml` }, token)).err,
    ).toContain('cannot write the file');
    expect(await enroll(machine, token, '-service=../etc')).toMatchObject({ code: 1 });
    expect(readdirSync(machine.folder)).toEqual(['agent.yaml']);
    writeFileSync(join(machine.folder, 'token'), token);
    expect(await enroll(machine, '', `@${machine.folder}/token`)).toMatchObject({ code: 0 });
  });

  test("does not replace a login with which the machine's workloads read their secrets", async () => {
    const token = await invite('-group web legacy');
    const machine = new HostMachine(node);
    const workloads = 'workloads: { app: { files: { app.env: { from: secret/app, format: env } } } }\n';
    const before = `login: { method: approle, role_id: by-hand }\n${workloads}`;
    writeFileSync(machine.configFile, before);
    expect(await enroll(machine, token)).toMatchObject({ code: 1, err: expect.stringContaining('remove login') });
    expect(machine.read('agent.yaml')).toBe(before);
    writeFileSync(machine.configFile, workloads);
    expect(await enroll(machine, token)).toMatchObject({ code: 0 });
    await run('host remove legacy');
    expect(await enroll(machine, await invite('-group web legacy'))).toMatchObject({ code: 0 });
  });

  test("prints no escape sequence of a service's owner", async () => {
    const template = '{{ ["\u001B[2J\u009B2J"] }}';
    await node.data('POST', 'sys/services/escape', {
      owner: 'shop',
      runs_on: { hosts: 'web' },
      files: { a: { from: 'secret/shop/orders', template } },
    });
    await using machine = new HostMachine(node);
    await enroll(machine, await invite('-group web escape'), '-service=escape');
    await machine.startAgent();
    const readStatus = async () => (await run(`agent status -config=${machine.configFile}`)).out;
    await expect.poll(readStatus).toContain('2J');
    const file = join(machine.folder, 'cluster.yaml');
    writeFileSync(file, 'services: { escape: { owner: shop, runs_on: { hosts: web } } }');
    const plan = (await run(`plan -f ${file}`)).out;
    await node.data('POST', 'secret/data/shop/escape', { data: { '\u009B2J': '' } });
    const env = { KEY: 'secret/shop/escape#key' };
    await node.data('POST', 'sys/services/escape-job', { owner: 'shop', runs_on: { hosts: 'web' }, env });
    const failure = (await run('run -service escape-job -- true')).err;
    const outputs = { status: await readStatus(), plan, failure };
    for (const [name, text] of Object.entries(outputs)) {
      expect.soft(text, name).toContain('2J');
      expect.soft(text.replaceAll('\n', ''), name).not.toMatch(/\p{Cc}/u);
    }
  });

  test('creates the folder and the configuration of a new machine', async () => {
    const { folder } = new HostMachine(node);
    const configFile = join(folder, 'etc', 'agent.yaml');
    expect(await enroll({ folder, configFile }, await invite('-group web fresh'))).toMatchObject({ code: 0, err: '' });
    expect(await run(`agent validate -config=${configFile}`)).toMatchObject({ code: 0 });
    expect(statSync(configFile).mode & 0o777).toBe(0o644);
  });

  test('passes on a bundle of several CAs, and verifies the node with it', async () => {
    await node.data('POST', 'sys/mounts/other', { type: 'pki' });
    const { certificate } = await node.data('POST', 'other/root/generate/internal', {
      common_name: 'Other',
      key_type: 'ec',
    });
    const machine = new HostMachine(node);
    mkdirSync(join(machine.folder, 'cas'));
    writeFileSync(
      join(machine.folder, 'cas', 'all.pem'),
      `${String(certificate)}\n${readFileSync(node.caFile, 'utf8')}`,
    );
    const token = await invite(`-group web -ca-cert=${machine.folder}/cas web-3`);
    const forged = encodeEnrollmentToken({
      ...decodeEnrollmentToken(token),
      trust: { kind: 'pem', value: String(certificate) },
    });
    expect(await enroll(machine, forged)).toMatchObject({ code: 2, err: expect.stringContaining('certificate') });
    expect(await enroll(machine, token)).toMatchObject({ code: 0 });
    expect(machine.read('agent-ca.pem').match(/BEGIN/g)).toHaveLength(2);
  });

  test('a second invitation withdraws the first', async () => {
    const first = await invite('-group twice lost');
    const second = await invite('-group twice lost');
    const machine = new HostMachine(node);
    expect(await enroll(machine, first)).toMatchObject({ code: 2, err: expect.stringContaining('withdrawn') });
    expect(existsSync(join(machine.folder, 'agent-secret-id'))).toBe(false);
    expect(await enroll(machine, second)).toMatchObject({ code: 0 });
    expect((await node.data('GET', 'auth/approle/role/hosts-twice/secret-id?list=true'))['keys']).toHaveLength(1);
  });

  test('enrolling and starting the agent deliver a service, which the list then shows', async () => {
    await using machine = new HostMachine(node);
    await enroll(machine, await invite('-group web running'), '-service=orders');
    await machine.startAgent();
    await expect.poll(() => machine.read('run/orders/env')).toContain('first');
    await expect
      .poll(async () => (await run('host list')).out)
      .toMatch(/^running +web +enrolled +9\.9\.9 +\S+Z +orders \(delivered\)$/m);
    expect(await run('host remove -dry-run running')).toMatchObject({ out: expect.stringContaining('Impact') });
    expect(await findHost(node, 'running')).toMatchObject({ state: 'enrolled' });
    expect((await run('host list -group db -format=json')).out).toBe('[]\n');
  });

  test('a namespace has hosts of its own', async () => {
    await node.data('POST', 'sys/namespaces/team', {});
    expect((await run('host invite -namespace team -group web web-1')).err).toContain('auth/approle/');
    await prepareForServices(node, 'team/');
    const machine = new HostMachine(node);
    expect(await enroll(machine, await invite('-namespace team -group web web-1'))).toMatchObject({ code: 0 });
    const token = await machine.logIn();
    expect(await run('host remove -namespace team web-1')).toMatchObject({ code: 0 });
    expect((await node.call('GET', 'auth/token/lookup-self', { token })).status).toBe(403);
    expect(await findHost(node, 'web-1')).toMatchObject({ state: 'enrolled' });
  });
});
