// Django with DATABASE_URL runs on three hosts behind nginx. Each reload stops the replica and starts it again, as
// systemd would.
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { docCommandEnv } from '../docs/page-commands.ts';
import {
  declareService,
  isReady,
  runLockstep,
  startHost,
  startServiceCluster,
  waitForService,
} from '../integration/workloads/agent/services.fixture.ts';
import type { HostMachine } from '../integration/workloads/hosts/enrolled-host.fixture.ts';
import { reservePorts } from '../support/cluster/ports.ts';
import type { TestNode } from '../support/cluster/test-node.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';
import { pause, waitUntil } from '../support/wait.ts';

const folder = createTemporaryFolder('lockstep-django-').path;

const application = `
import os, sys
import dj_database_url
from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import connection
from django.http import HttpResponse
from django.urls import path

settings.configure(SECRET_KEY=os.environ["SECRET_KEY"], ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__,
                   DATABASES={"default": dj_database_url.config()})

def index(request):
    with connection.cursor() as cursor:
        cursor.execute("SELECT current_user FROM partners WHERE key = %s", [os.environ["API_KEY"]])
        return HttpResponse(os.environ["API_KEY"] + " " + cursor.fetchone()[0])

urlpatterns = [path("", index)]
execute_from_command_line(sys.argv)`;

const stopScript = `[ -e pid ] && kill $(cat pid) && while grep -qs '^State:.[^Z]' /proc/$(cat pid)/status; do sleep 0.05; done; true`;

function findPythonPackage(name: string): string {
  const found = docCommandEnv.PATH.split(delimiter)
    .map((directory) => join(directory, '../share', name))
    .find(existsSync);
  if (found === undefined) throw new Error(`run .ci/install-tools FOLDER ${name}`);
  return found;
}

async function startReplica(node: TestNode, port: number): Promise<HostMachine> {
  const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim();
  const restart = `cd "$LOCKSTEP_DIRECTORY/../.."; ${stopScript}
    set -a; . run/shop/env || exit; echo "$API_KEY" >> starts
    PYTHONPATH=${['django', 'psycopg'].map(findPythonPackage).join(delimiter)}
    timeout 600 ${python} ${folder}/app.py runserver --noreload 127.0.0.1:${port} >> log 2>&1 & echo $! > pid`;
  const shop = { reload: ['sh', '-c', restart], health: ['curl', '-fs', `http://127.0.0.1:${port}/`] };
  const machine = await startHost(node, `web-${port}`, { refresh_interval: '2s', services: { shop } });
  onTestFinished(async () => {
    await machine.agent?.stop();
    execFileSync('sh', ['-c', stopScript], { cwd: machine.folder });
  });
  await waitForService(machine, 'shop', isReady);
  return machine;
}

function startProxy(port: number, upstreams: readonly number[]): void {
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${folder};`);
  const config = `daemon off; master_process off; pid ${folder}/nginx.pid; events {}
    http { access_log off; ${temporary.join(' ')}
      upstream shop { ${upstreams.map((one) => `server 127.0.0.1:${one} max_fails=0;`).join(' ')} }
      server { listen 127.0.0.1:${port}; location / { proxy_pass http://shop; proxy_next_upstream error http_500 invalid_header; } } }`;
  writeFileSync(join(folder, 'nginx.conf'), config);
  const args = ['-e', join(folder, 'nginx.log'), '-c', join(folder, 'nginx.conf')];
  const nginx = spawn('nginx', args, { env: docCommandEnv, stdio: 'ignore' });
  onTestFinished(() => void nginx.kill());
}

/** Returns the status, and after a success the replica's API key and database account. */
function get(port: number): Promise<string> {
  return fetch(`http://127.0.0.1:${port}/`)
    .then(async (response) => `${response.status} ${await response.text().catch(() => '')}`)
    .catch(String);
}

/** Sends requests until the test ends, and collects the responses. */
function startLoad(port: number): readonly string[] {
  const responses = new Array<string>();
  const stop = new AbortController();
  const run = async (): Promise<void> => {
    for (; !stop.signal.aborted; await pause(50)) responses.push(await get(port));
  };
  const running = run();
  onTestFinished(() => {
    stop.abort();
    return running;
  });
  return responses;
}

test('Django serves every request through a typo, a wrong value, a rollback and new database accounts', async () => {
  const cluster = await startServiceCluster();
  onTestFinished(() => cluster.close());
  const { node, postgresql } = cluster;
  const lockstep = (line: string) => runLockstep(node, line);
  await postgresql.query("CREATE TABLE partners AS SELECT unnest(ARRAY['one', 'two']) AS key");
  await postgresql.query('GRANT SELECT ON partners TO PUBLIC');
  const from = await cluster.createRole('shop');
  const policy = `path "secret/data/shop/*" { capabilities = ["read", "update"] }\npath "${from}" { capabilities = ["read"] }`;
  await cluster.write('sys/policies/acl/shop', { policy });
  await cluster.write('secret/data/shop/django', { data: { SECRET_KEY: 's', API_KEY: 'one' } });
  const template = `postgres://{{username}}:{{password|url_encode}}@127.0.0.1:${postgresql.port}/postgres`;
  const env = { DATABASE_URL: { from, template } };
  await declareService(node, 'shop', { env_from: ['secret/shop/django'], env, require: ['SECRET_KEY', 'API_KEY'] });
  writeFileSync(join(folder, 'app.py'), application);
  const first = await reservePorts();
  const second = await reservePorts();
  const proxy = first.http;
  const ports = [first.grpc, second.http, second.grpc];
  const machines = await Promise.all(ports.map((port) => startReplica(node, port)));
  const waitForReplicas = (key: string) =>
    expect.poll(() => Promise.all(ports.map(get))).toEqual(ports.map(() => expect.stringMatching(`^200 ${key} v-`)));
  const change = async (line: string, state: string, key: string): Promise<void> => {
    expect(await lockstep(line)).toMatchObject({ code: 0 });
    await expect
      .poll(() => node.data('GET', 'sys/services/shop/rollout'), { interval: 500 })
      .toMatchObject({ state, updating: [] });
    await waitForReplicas(key);
  };
  const listStarts = () => machines.map((one) => one.read('starts').trim().replaceAll('\n', ' ')).sort();
  startProxy(proxy, ports);
  await waitForReplicas('one');
  await expect.poll(() => get(proxy)).toMatch(/^200/);
  const responses = startLoad(proxy);

  const typo = 'secret/shop/django SECRET_KEY=s API_KYE=two';
  expect(await lockstep(`kv put ${typo}`)).toMatchObject({ code: 2, out: expect.stringContaining('API_KEY') });
  await change(`kv put -force ${typo}`, 'halted', 'one');
  expect(listStarts()).toEqual(['one', 'one', 'one']);

  await change('kv put secret/shop/django SECRET_KEY=s API_KEY=wrong', 'halted', 'one');
  expect(await lockstep('service check shop')).toMatchObject({ code: 2, out: expect.stringContaining('health check') });
  expect((await lockstep('service status shop')).out).toContain('The rollout of shop is halted.');
  await change('kv rollback -version=1 secret/shop/django', 'complete', 'one');
  expect(listStarts()).toEqual(['one', 'one', 'one wrong one']);
  await change('kv patch secret/shop/django API_KEY=two', 'complete', 'two');

  const before = await Promise.all(ports.map(get));
  // A revoked account stops working at once, so the accounts are revoked in turn.
  for (const [index, id] of (await cluster.listLeases(from)).entries()) {
    await cluster.write('sys/leases/revoke', { lease_id: id });
    const isNew = (response: string): boolean => response.startsWith('200 two v-') && !before.includes(response);
    await waitUntil(async () => (await Promise.all(ports.map(get))).filter(isNew).length > index);
  }
  expect(new Set([...before, ...(await Promise.all(ports.map(get)))]).size).toBe(6);
  expect(responses.length).toBeGreaterThan(100);
  expect(responses.filter((response) => !response.startsWith('200'))).toEqual([]);
}, 600_000);
