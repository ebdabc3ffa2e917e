import { execFileSync, spawnSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client, credentials, Metadata, type MethodDefinition } from '@grpc/grpc-js';
import { startAgent } from '@lockstep/agent/daemon/agent';
import { readAgentStatus } from '@lockstep/agent/daemon/read-status';
import { workloadApi } from '@lockstep/agent/socket/messages';
import { type JsonObject, type Outcome, requireApplied } from '@lockstep/client';
import { requireText } from '@lockstep/client/rotation/responses';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { enablePki, enableSpiffe, Machine, startAgentCluster } from './agent.fixture.ts';
import type { SecretsCluster } from './secrets-cluster.fixture.ts';

let cluster: SecretsCluster;
const machines: Machine[] = [];
const spiffe = 'spiffe/role/hosts';

beforeAll(async () => {
  cluster = await startAgentCluster();
  await cluster.write('secret/data/shared/app', { data: { user: 'app', password: "it's-hunter2" } });
});

afterAll(async () => {
  await Promise.all(machines.map((machine) => machine.stop()));
  await cluster.close();
});

/** Runs a test on a new machine, and stops its agent afterwards. */
function itOnMachine(title: string, name: string, test: (machine: Machine) => Promise<void>): void {
  it(title, async () => {
    const machine = await Machine.create(cluster, name);
    machines.push(machine);
    await test(machine);
    await machine.stop();
  });
}

const lookUpToken = (token: string): Promise<Outcome> =>
  cluster.admin.request('read', 'auth/token/lookup-self', {}, { token });
const hasNoLeases = async (path: string): Promise<boolean> => (await cluster.listLeases(path)).length === 0;
const fromDatabase = (from: string): JsonObject => ({ 'db.json': { from, format: 'json' } });
const openssl = (...args: readonly string[]): string =>
  execFileSync('openssl', args, { encoding: 'utf8', stdio: 'pipe' });

describe('the agent', () => {
  itOnMachine('delivers an SVID, a token, and files in each format', 'formats', async (machine) => {
    const app = { from: 'secret/shared/app' };
    const web = {
      from: 'pki/issue/web',
      common_name: 'a.example.com',
      alt_names: ['b.example.com'],
      ip_sans: '127.0.0.1',
      uri_sans: 'urn:a',
    };
    const role = await cluster.createRole('formats');
    const files = {
      'app.env': { ...app, format: 'env', prefix: 'APP' },
      password: { ...app, field: 'password' },
      'db.url': { from: role, template: 'postgres://{{username}}:{{ password }}@db' },
      ...fromDatabase(role),
      'web.pem': { ...web, format: 'pem' },
      'web-roots.pem': { ...web, field: 'trust_bundle' },
      'ed.pem': { ...web, key_type: 'ed25519', format: 'pem' },
      'svid.p12': { from: 'svid', format: 'pkcs12', password: 'store' },
      'roots.p12': { from: 'svid', format: 'pkcs12', field: 'trust_bundle' },
    };
    await machine.start({ orders: { spiffe, files } });
    await machine.waitUntilReady('orders');
    const path = (name: string): string => machine.getPath(`orders/${name}`);

    const svid = new X509Certificate(machine.read('orders/svid.pem'));
    expect(svid.subjectAltName).toBe('URI:spiffe://example.org/host/formats/orders');
    expect(svid.checkPrivateKey(createPrivateKey(machine.read('orders/svid.key')))).toBe(true);
    expect(openssl('verify', '-CAfile', path('bundle.pem'), path('svid.pem'))).toContain('OK');
    expect(statSync(path('socket')).isSocket()).toBe(true);
    expect(await lookUpToken(machine.read('orders/token'))).toMatchObject({
      data: { meta: { spiffe_id: 'spiffe://example.org/host/formats/orders' }, policies: ['default', 'workloads'] },
    });

    expect(execFileSync('sh', ['-c', '. "$0"; echo "$APP_PASSWORD"', path('app.env')], { encoding: 'utf8' })).toBe(
      "it's-hunter2\n",
    );
    expect(machine.read('orders/password')).toBe("it's-hunter2");
    const account = machine.readJson('orders/db.json');
    await cluster.query(account);
    expect(machine.read('orders/db.url')).toBe(`postgres://${account['username']}:${account['password']}@db`);
    expect(await cluster.listLeases(role)).toHaveLength(1);

    const certificate = new X509Certificate(machine.read('orders/web.pem'));
    expect(certificate.subjectAltName).toBe('DNS:a.example.com, DNS:b.example.com, IP Address:127.0.0.1, URI:urn:a');
    expect(certificate.checkPrivateKey(createPrivateKey(machine.read('orders/web.pem')))).toBe(true);
    expect(openssl('verify', '-CAfile', path('web-roots.pem'), path('web.pem'), path('ed.pem'))).toMatch(/OK\n.*OK/);
    const store = openssl('pkcs12', '-in', path('svid.p12'), '-passin', 'pass:store', '-nodes');
    expect(new X509Certificate(store).fingerprint256).toBe(svid.fingerprint256);
    expect(svid.checkPrivateKey(createPrivateKey(store))).toBe(true);
    expect(openssl('pkcs12', '-in', path('roots.p12'), '-passin', 'pass:changeit', '-nodes')).toContain(
      machine.read('orders/bundle.pem'),
    );
  });

  itOnMachine(
    "never writes the host's token, and revokes its leases with a removed workload",
    'plain',
    async (machine) => {
      const kept = await cluster.createRole('plain-kept');
      const removed = await cluster.createRole('plain-removed');
      await machine.start({ kept: { files: fromDatabase(kept) }, removed: { files: fromDatabase(removed) } });
      await machine.waitUntilReady('kept', 'removed');
      expect(readdirSync(machine.getPath('kept')).filter((name) => !name.startsWith('..'))).toEqual(['db.json']);
      const account = machine.read('kept/db.json');

      await machine.reload({ kept: { files: fromDatabase(kept) } });
      await machine.waitFor(() => hasNoLeases(removed));
      expect(machine.has('removed')).toBe(false);
      expect(machine.read('kept/db.json')).toBe(account);
      await cluster.query(JSON.parse(account));
    },
  );

  itOnMachine(
    'reuses certificates, tokens and leases after a restart, also during an outage',
    'restart',
    async (machine) => {
      const own = await cluster.createRole('restart-own');
      const host = await cluster.createRole('restart-host');
      const reloads = join(machine.folder, 'reloads');
      const files = {
        ...fromDatabase(own),
        'app.json': { from: 'secret/shared/app', format: 'json' },
        'web.pem': { from: 'pki/sign/web', common_name: 'a', format: 'pem' },
      };
      const billing = { files: fromDatabase(host) };
      const workloads = {
        orders: { spiffe, files, reload: ['sh', '-c', `echo "$LOCKSTEP_WORKLOAD" >> ${reloads}`] },
        billing,
      };
      const readAll = (): readonly string[] =>
        ['svid.pem', 'svid.key', 'bundle.pem', 'token', ...Object.keys(files), '../billing/db.json'].map((name) =>
          machine.read(`orders/${name}`),
        );
      await machine.start({ orders: { spiffe, files }, billing });
      await machine.waitUntilReady('orders', 'billing');
      await machine.reload(workloads);
      await machine.waitFor(() => /"reloadedDigest":"[^"]/.test(machine.read('.agent/workloads/orders/state')));
      const before = readAll();

      const { settings } = machine;
      machine.settings = { ...settings, address: 'https://127.0.0.1:1' };
      await machine.start(workloads);
      await machine.waitFor(() => machine.agent?.status().workloads.filter((one) => one.isDelivered).length === 2);
      await machine.waitFor(() => machine.findItem('orders', 'svid')?.error?.includes('cannot connect') === true);
      const orders = machine.agent?.status().workloads.find(({ name }) => name === 'orders');
      expect([orders?.isReady, orders?.files[0]]).toMatchObject([false, { name: 'svid.pem', state: 'outdated' }]);
      expect(readAll()).toEqual(before);

      machine.settings = settings;
      const getExpiry = (name: string): number => machine.findItem(name, 'db.json')?.expiresMs ?? 0;
      const expiries = new Map(['orders', 'billing'].map((name) => [name, getExpiry(name)]));
      await machine.start(workloads);
      await machine.waitFor(() => [...expiries].every(([name, expiresMs]) => getExpiry(name) > expiresMs));
      await machine.stop();
      expect(readAll()).toEqual(before);
      expect([...(await cluster.listLeases(own)), ...(await cluster.listLeases(host))]).toHaveLength(2);
      expect(readFileSync(reloads, 'utf8')).toBe('orders\n');

      machine.clockOffsetMs = 2 * 3_600_000;
      machine.settings = { ...settings, address: 'https://127.0.0.1:1' };
      await machine.start(workloads);
      await machine.waitFor(() => machine.findItem('orders', 'svid')?.error !== undefined);
      expect(machine.agent?.status().workloads.map(({ isReady }) => isReady)).toEqual([false, false]);
      expect(readAll()).toEqual(before);
    },
  );

  itOnMachine(
    'revokes a workload that was removed while the agent was down, once the cluster is back',
    'removed',
    async (machine) => {
      const role = await cluster.createRole('removed');
      await machine.start({ orders: { spiffe, files: fromDatabase(role) } });
      await machine.waitUntilReady('orders');
      const token = machine.read('orders/token');
      const { settings } = machine;
      machine.settings = { ...settings, address: 'https://127.0.0.1:1' };
      await machine.start({});
      await machine.waitFor(
        () =>
          machine.agent?.status().items.some(({ name, error }) => name === 'revocation' && error !== undefined) ===
          true,
      );
      expect(machine.has('orders')).toBe(false);
      await expect(machine.revoke()).rejects.toThrow('cannot connect');

      machine.settings = settings;
      await machine.start({ orders: { spiffe } });
      await machine.waitFor(() => hasNoLeases(role));
      await machine.waitUntilReady('orders');
      expect(await lookUpToken(token)).toMatchObject({ code: 'denied' });
      expect(await lookUpToken(machine.read('orders/token'))).toMatchObject({ kind: 'applied' });
    },
  );

  itOnMachine(
    'is first ready when the reload command has ended, or has run for ten seconds',
    'first',
    async (machine) => {
      const files = { password: { from: 'secret/shared/app', field: 'password' } };
      const script =
        'cd "$0"; touch "$LOCKSTEP_WORKLOAD.runs"; until [ -e "$LOCKSTEP_WORKLOAD.ends" ]; do sleep 0.05; done';
      const workload = { files, reload: ['sh', '-c', script, machine.getPath('')] };
      const listReady = (): unknown =>
        machine.agent?.status().workloads.flatMap((one) => (one.isReady ? one.name : []));
      await machine.start({ orders: workload, billing: workload });
      await machine.waitFor(() => machine.has('orders.runs') && machine.has('billing.runs'));
      expect(listReady()).toEqual([]);
      writeFileSync(machine.getPath('orders.ends'), '');
      await machine.waitUntilReady('orders');
      expect(listReady()).toEqual(['orders']);
      machine.clockOffsetMs = 10_000;
      expect(listReady()).toContain('billing');
    },
  );

  itOnMachine(
    'keeps a replaced account until the reload command has succeeded and the delay has passed',
    'switch',
    async (machine) => {
      const old = await cluster.createRole('switch-old');
      const next = await cluster.createRole('switch-next');
      const allowed = join(machine.folder, 'allowed');
      await machine.start({ orders: { spiffe, files: fromDatabase(old) } });
      await machine.waitUntilReady('orders');
      const account = machine.readJson('orders/db.json');
      await machine.reload({
        orders: { spiffe, files: fromDatabase(next), reload: ['test', '-e', allowed], revocation_delay: 0 },
      });
      await machine.waitFor(() => (machine.findItem('orders', 'reload')?.failures ?? 0) >= 2);
      expect(machine.findItem('orders', 'reload')?.error).toBe('cannot reload the workload: test exited with status 1');
      await cluster.query(account);

      await machine.reload({ orders: { spiffe, files: fromDatabase(next), reload: ['true'], revocation_delay: '5m' } });
      await machine.waitFor(() => machine.read('.agent/workloads/orders/state').includes('revokeAtMs'));
      await cluster.query(account);
      machine.clockOffsetMs = 301_000;
      await machine.start();
      await machine.waitFor(() => hasNoLeases(old));
      await cluster.query(machine.readJson('orders/db.json'));
    },
  );

  itOnMachine('replaces a revoked token, and the account that ended with it', 'revoked', async (machine) => {
    await machine.start({ orders: { spiffe, files: fromDatabase(await cluster.createRole('revoked')) } });
    await machine.waitUntilReady('orders');
    const token = machine.read('orders/token');
    const account = machine.read('orders/db.json');
    await cluster.write('auth/token/revoke', { token });
    await machine.waitFor(() => machine.read('orders/db.json') !== account);
    expect(await lookUpToken(machine.read('orders/token'))).toMatchObject({ kind: 'applied' });
    await cluster.query(machine.readJson('orders/db.json'));
  });

  itOnMachine('stops and leaves no lease, token or file when it is revoked', 'retired', async (machine) => {
    const role = await cluster.createRole('retired');
    await machine.start({ orders: { spiffe, files: fromDatabase(role) }, billing: { files: fromDatabase(role) } });
    await machine.waitUntilReady('orders', 'billing');
    await machine.waitFor(() => machine.has('.agent/host/state') && machine.read('.agent/host/state').includes('"id"'));
    const tokens = [machine.read('orders/token'), /"id":"([^"]+)"/.exec(machine.read('.agent/host/state'))?.[1] ?? ''];
    for (const token of tokens) expect(await lookUpToken(token)).toMatchObject({ kind: 'applied' });
    await machine.revoke();
    await machine.agent?.stopped;
    await machine.waitFor(() => hasNoLeases(role));
    for (const token of tokens) expect(await lookUpToken(token)).toMatchObject({ code: 'denied' });
    expect(readdirSync(machine.getPath(''), { recursive: true, encoding: 'utf8' }).toSorted()).toEqual([
      '.agent',
      '.agent/removed',
      '.agent/workloads',
    ]);
    await machine.revoke();
  });

  itOnMachine(
    'serves the other files and workloads while some fail, and reports no secret',
    'failing',
    async (machine) => {
      await cluster.write('secret/data/shared/failing', {
        data: { key: 'hunter2', certificate: 'hunter2', private_key: 'hunter2' },
      });
      const from = 'secret/shared/failing';
      const files = {
        good: { from, field: 'key' },
        self: { from: 'auth/token/lookup-self', format: 'json' },
        denied: { from: 'secret/other', format: 'json' },
        typo: { from, template: '{{key}} {{kye}}' },
        store: { from, format: 'pkcs12', password: 'hunter2' },
        rsa: { from: 'pki/issue/rsa', common_name: 'a.example.com', format: 'pem' },
      };
      await cluster.write('pki/roles/rsa', { allow_any_name: true, max_ttl: '1h' });
      const reload = ['sh', '-c', 'cat "$LOCKSTEP_DIRECTORY/good"; cat "$LOCKSTEP_DIRECTORY/good" >&2; exit 3'];
      const target = join(machine.folder, 'target');
      mkdirSync(target, 0o700);
      symlinkSync(target, machine.getPath('batch-linked'));
      await machine.start({
        orders: { spiffe, files, reload },
        unlisted: { spiffe },
        'batch-linked': { spiffe },
        billing: { spiffe, reload: ['systemctl reload billing'] },
      });
      const hasBillingFiles = (): boolean => machine.agent?.status().workloads.at(-1)?.isDelivered === true;
      await machine.waitFor(hasBillingFiles);
      const failing = [
        ['orders', 'denied'],
        ['orders', 'typo'],
        ['orders', 'store'],
        ['orders', 'rsa'],
        ['orders', 'reload'],
        ['billing', 'reload'],
        ['unlisted', 'svid'],
        ['batch-linked', 'directory'],
      ] as const;
      await machine.waitFor(
        () =>
          machine.has('orders/good') &&
          failing.every(([name, item]) => machine.findItem(name, item)?.error !== undefined),
      );
      expect(failing.map(([name, item]) => machine.findItem(name, item)?.error)).toEqual([
        expect.stringMatching(/"read" capability on "secret\/data\/other".*lockstep policy explain/),
        expect.stringMatching(/^line 1 of the template: kye is missing; the secret has \[.*"private_key"/),
        'certificate must be certificates in PEM',
        expect.stringContaining('role requires keys of type rsa; key_type is ec-256'),
        'cannot reload the workload: sh exited with status 3',
        expect.stringContaining('there is no program "systemctl reload billing"'),
        expect.stringContaining('"unlisted" is not in the allowed_workloads'),
        expect.stringContaining('is a symbolic link'),
      ]);
      await machine.waitFor(() => (machine.findItem('orders', 'denied')?.failures ?? 0) > 1);
      expect(machine.logged.filter((line) => line.includes('"item":"denied"'))).toHaveLength(1);
      expect(readdirSync(target)).toEqual([]);
      expect(['self', 'denied', 'typo', 'store'].filter((name) => machine.has(`orders/${name}`))).toEqual([]);

      await cluster.write('secret/data/shared/failing', { data: { kye: 'other' } });
      await machine.waitFor(() => machine.findItem('orders', 'good')?.error !== undefined);
      expect(machine.read('orders/good')).toBe('hunter2');
      await machine.start();
      await machine.waitFor(hasBillingFiles);
      await machine.waitFor(() => machine.findItem('orders', 'reload')?.error !== undefined);
      expect(machine.read('orders/good')).toBe('hunter2');
      writeFileSync(machine.configFile, 'login:\n  secret: "hunter2\n');
      await machine.agent?.reload(machine.readConfig);
      const status = await readAgentStatus(machine.getPath(''), { names: [], waitMs: 0 });
      expect(status?.items).toContainEqual(
        expect.objectContaining({ error: expect.stringMatching(/agent.yaml:\d: invalid YAML/) }),
      );
      const secrets = [
        'hunter2',
        machine.read('billing/token'),
        readFileSync(join(machine.folder, 'secret-id'), 'utf8').trim(),
        'PRIVATE KEY',
      ];
      expect(secrets.filter((secret) => JSON.stringify([status, machine.logged]).includes(secret))).toEqual([]);
    },
  );

  itOnMachine(
    'renews with a new key at half of the lifetime, and at once after a taint',
    'renewal',
    async (machine) => {
      await Promise.all([enableSpiffe(cluster, 'tainted'), enablePki(cluster, 'tainted-pki')]);
      await cluster.write('tainted-pki/config/rotation', { enabled: true, ttl: '720h' });
      const web = { from: 'tainted-pki/issue/web', common_name: 'a' };
      await machine.start({
        orders: { spiffe: { role: 'tainted/role/hosts' }, token: false },
        web: { files: { 'web.json': { ...web, format: 'json' } } },
      });
      await machine.waitUntilReady('orders', 'web');
      const readIssuers = (): readonly boolean[] =>
        [svid, pki].map((read, index) => read().verify(roots[index]!.publicKey));
      const svid = (): X509Certificate => new X509Certificate(machine.read('orders/svid.pem'));
      const pki = (): X509Certificate => new X509Certificate(String(machine.readJson('web/web.json')['chain']));
      const roots = [machine.read('orders/bundle.pem'), String(machine.readJson('web/web.json')['trust_bundle'])].map(
        (pem) => new X509Certificate(pem),
      );
      expect(readIssuers()).toEqual([true, true]);

      await cluster.write('tainted/rotation/taint');
      await cluster.write('tainted-pki/rotation/taint', { issuer_ref: 'default', grace_period: '1h' });
      await machine.waitFor(() => !readIssuers().includes(true));
      expect(svid().verify(new X509Certificate(machine.read('orders/bundle.pem')).publicKey)).toBe(true);

      const key = machine.read('orders/svid.key');
      machine.clockOffsetMs = 34 * 60_000;
      await machine.waitFor(() => machine.read('orders/svid.key') !== key);
    },
  );

  itOnMachine('generates an ML-DSA key, and writes only its seed', 'ml-dsa', async (machine) => {
    await cluster.write('sys/mounts/ml-dsa', { type: 'pki' });
    await cluster.write('ml-dsa/root/generate/internal', { common_name: 'Root', key_type: 'mldsa', key_bits: 87 });
    await cluster.write('ml-dsa/roles/web', { allow_any_name: true, key_type: 'mldsa', key_bits: 65, max_ttl: '1h' });
    const web = { from: 'ml-dsa/issue/web', common_name: 'a', key_type: 'mldsa-65' };
    const files = {
      cert: { ...web, field: 'chain' },
      key: { ...web, field: 'private_key' },
      roots: { ...web, field: 'trust_bundle' },
      store: { ...web, format: 'pkcs12' },
    };
    await machine.start({ web: { files } });
    await machine.waitUntilReady('web');
    const certificate = new X509Certificate(machine.read('web/cert'));
    expect(certificate.verify(new X509Certificate(machine.read('web/roots')).publicKey)).toBe(true);
    expect(certificate.checkPrivateKey(createPrivateKey(machine.read('web/key')))).toBe(true);
    expect(machine.read('web/key')).toMatch(/^-----BEGIN PRIVATE KEY-----\nMDQCAQAwCwYJYIZIAWUDBAMSBCKAI/);
  });

  itOnMachine('delivers a new root before a certificate under it', 'new-root', async (machine) => {
    await enablePki(cluster, 'new-root');
    const web = { from: 'new-root/issue/web', common_name: 'a' };
    machine.refreshIntervalMs = 600_000;
    await machine.start({
      web: { files: { cert: { ...web, field: 'chain' }, roots: { ...web, field: 'trust_bundle' } } },
    });
    await machine.waitUntilReady('web');
    const old = machine.read('web/cert');
    const root = await cluster.write('new-root/root/rotate/internal', {
      common_name: 'Next',
      key_type: 'ec',
      ttl: '720h',
    });
    await cluster.write('new-root/config/issuers', { default: root['issuer_id'] });

    machine.clockOffsetMs = 34 * 60_000;
    await machine.start();
    await machine.waitFor(() => machine.read('web/roots').includes(requireText(root, 'certificate')));
    await machine.waitFor(
      () => cluster.node.audited.split('\n').filter((line) => /"response".*new-root\/sign\/web/.test(line)).length >= 2,
    );
    await machine.stop();
    expect(machine.read('web/cert')).toBe(old);

    await machine.start();
    await machine.waitFor(() => new X509Certificate(machine.read('web/cert')).issuer === 'CN=Next');
  });

  itOnMachine("gives a workload's new group none of the previous group's credentials", 'regrouped', async (machine) => {
    const role = await cluster.createRole('regrouped');
    await machine.start({ orders: { spiffe, files: { key: { from: 'secret/shared/app', field: 'user' } } } });
    await machine.waitUntilReady('orders');
    const key = machine.read('orders/svid.key');
    const token = machine.read('orders/token');
    const orders = { spiffe, group: process.getgid?.() ?? 0, revocation_delay: 0 };
    await machine.reload({ orders: { ...orders, files: { key: { from: 'secret/denied', field: 'user' } } } });
    await machine.waitFor(() => machine.has('orders/svid.key') && machine.read('orders/svid.key') !== key);
    expect(machine.has('orders/key')).toBe(false);
    await machine.reload({ orders: { ...orders, files: fromDatabase(role) } });
    await machine.waitFor(async () => (await lookUpToken(token)).kind === 'refused');
  });

  itOnMachine('renews in time if the clock is behind, or is set back', 'behind', async (machine) => {
    machine.clockOffsetMs = -5 * 3_600_000;
    await machine.start({ orders: { spiffe, token: false } });
    await machine.waitUntilReady('orders');
    for (const minutes of [6, 34, -60]) {
      const key = machine.read('orders/svid.key');
      machine.clockOffsetMs += minutes * 60_000;
      await machine.waitFor(() => machine.read('orders/svid.key') !== key);
    }
  });

  itOnMachine('limits the size of the secrets that it keeps for a workload', 'large', async (machine) => {
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const data = { small: 'a', large: 'a'.repeat(750_000) };
    await Promise.all(names.map((name) => cluster.write(`secret/data/shared/large-${name}`, { data })));
    const files = names.map((name) => [name, { from: `secret/shared/large-${name}`, field: 'small' }]);
    machine.refreshIntervalMs = 60_000;
    await machine.start({ orders: { files: Object.fromEntries(files) } });
    await machine.waitFor(() => names.filter((name) => machine.has(`orders/${name}`)).length === names.length - 1);
    await machine.waitFor(() => machine.logged.join().includes("the workload's secrets would have more"));
  });

  itOnMachine('refuses a second agent on its directory or its state', 'locked', async (machine) => {
    machine.settings = { ...machine.settings, state_directory: 'state' };
    await machine.start({});
    const other = join(machine.folder, 'other');
    for (const change of [{ directory: other }, { stateDirectory: `${other}-state` }])
      await expect(startAgent({ ...machine.readConfig(), ...change }, machine.environment)).rejects.toThrow(
        'another agent is using',
      );
    expect(await readAgentStatus(machine.getPath(''), { names: [], waitMs: 0 })).toMatchObject({ workloads: [] });
    await machine.stop();
    expect(await readAgentStatus(machine.getPath(''), { names: [], waitMs: 0 })).toBeUndefined();
  });
});

describe('a workload', () => {
  itOnMachine(
    'gets only its own JWT-SVID from its socket, and federated bundles if they are configured',
    'socket',
    async (machine) => {
      const { certificate: bundle } = requireApplied(await cluster.admin.request('read', 'pki/cert/ca'));
      await cluster.write('spiffe/federation/partner.example', { profile: 'static', bundle });
      await cluster.createPolicy('federation', ['spiffe/trust_bundle/map']);
      await cluster.write('auth/approle/role/socket', { token_policies: 'hosts,federation' });
      await machine.start({
        orders: { spiffe: { role: spiffe, federation: true }, token: false },
        billing: { spiffe, token: false },
      });
      await machine.waitUntilReady('orders', 'billing');
      const call = async <Request, Response>(
        name: string,
        method: MethodDefinition<Request, Response>,
        request: Request,
      ): Promise<Response> => {
        const client = new Client(`unix://${machine.getPath(`${name}/socket`)}`, credentials.createInsecure());
        onTestFinished(() => client.close());
        const header = Metadata.fromHttp2Headers({ 'workload.spiffe.io': 'true' });
        const stream = client.makeServerStreamRequest(
          method.path,
          method.requestSerialize,
          method.responseDeserialize,
          request,
          header,
        );
        return (
          await once(
            stream.on('error', () => undefined),
            'data',
          )
        )[0];
      };
      const { svids } = await call('orders', workloadApi.fetchJwtSvid, { audience: ['lockstep'], spiffeId: '' });
      expect(await cluster.admin.request('write', 'auth/spiffe/login', { jwt: svids[0]?.token })).toMatchObject({
        auth: { metadata: { spiffe_id: 'spiffe://example.org/host/socket/orders' } },
      });
      const spiffeId = 'spiffe://example.org/host/socket/billing';
      await expect(call('orders', workloadApi.fetchJwtSvid, { audience: ['lockstep'], spiffeId })).rejects.toThrow(
        'PERMISSION_DENIED',
      );
      expect((await call('orders', workloadApi.fetchX509Bundles, {})).bundles).toHaveLength(2);
      expect((await call('billing', workloadApi.fetchX509Bundles, {})).bundles).toHaveLength(1);
      expect(machine.read('orders/bundle.pem')).toBe(machine.read('billing/bundle.pem'));
    },
  );

  itOnMachine("cannot reach another's directory, or the agent's state", 'groups', async (machine) => {
    // Only root can act as other users. Any other user checks the modes that have this effect.
    const isRoot = process.getuid?.() === 0;
    const group = isRoot ? 61_001 : (process.getgid?.() ?? 0);
    await machine.start({ orders: { spiffe, group }, billing: { spiffe, ...(isRoot ? { group: 61_002 } : {}) } });
    await machine.waitUntilReady('orders', 'billing');
    const describeAccess = (name: string): readonly number[] => [
      statSync(machine.getPath(name)).mode & 0o7777,
      statSync(machine.getPath(name)).gid,
    ];
    expect(['orders', 'orders/..data', 'orders/svid.key'].map(describeAccess)).toEqual([
      [0o750, group],
      [0o750, group],
      [0o640, group],
    ]);
    expect(describeAccess('.agent')[0]).toBe(0o700);
    expect(describeAccess('billing')[0]).toBe(isRoot ? 0o750 : 0o700);
    if (!isRoot) return;
    const succeeds = (script: string): boolean =>
      spawnSync('sh', ['-c', script], { uid: group, gid: group, cwd: machine.getPath('') }).status === 0;
    expect(succeeds('cat orders/svid.key orders/token && test -w orders/socket')).toBe(true);
    const attempts = [
      'cat billing/svid.key',
      'cat billing/token',
      'test -e billing/socket',
      'ls .agent',
      'cat .agent/host/state',
      'echo >> orders/token',
      'ln -s /tmp orders/link',
      'mv orders moved',
      'ln -s /tmp batch-1',
    ];
    expect(attempts.filter(succeeds)).toEqual([]);
  });

  itOnMachine(
    "cannot obtain another host's identity by its name, or mint with its own token",
    'intruder',
    async (machine) => {
      await cluster.createPolicy('victim', ['secret/data/victim']);
      await cluster.write('secret/data/victim', { data: { key: 'hunter2' } });
      await cluster.write('auth/spiffe/role/victim', {
        workload_id_patterns: 'host/victim/orders',
        token_policies: 'victim',
      });
      const files = { key: { from: 'secret/victim', field: 'key' } };
      const victim = await Machine.create(cluster, 'victim');
      machines.push(victim);
      await victim.start({ orders: { spiffe, files } });
      await victim.waitUntilReady('orders');
      await victim.stop();
      await machine.start({
        orders: { spiffe, files },
        path: { spiffe: { role: spiffe, workload: { name: 'batch-/../../victim/orders' } }, files },
        role: { spiffe: { role: spiffe, workload: { name: 'orders' }, login_role: 'victim' }, files },
      });
      await machine.waitFor(
        () =>
          machine.has('orders/token') &&
          ['orders', 'path', 'role'].every((name) => machine.findItem(name, 'key')?.error !== undefined),
      );
      expect(
        ['orders/key', 'path/key', 'path/svid.pem', 'role/key', 'role/token'].filter((name) => machine.has(name)),
      ).toEqual([]);
      const request = { audience: 'lockstep', workload: { name: 'billing' } };
      expect(
        await cluster.admin.request('write', `${spiffe}/mintjwt`, request, { token: machine.read('orders/token') }),
      ).toMatchObject({ code: 'denied' });
    },
  );
});
