import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import {
  findHost,
  HostMachine,
  prepareForServices,
} from '@lockstep/test/integration/workloads/hosts/enrolled-host.fixture';

const node = await startTestNode();
afterAll(() => node.close());
await prepareForServices(node);

test('a service is not ready while its reload fails, or after its agent has stopped', async () => {
  await node.data('POST', 'sys/services/orders', { owner: 'shop', runs_on: { hosts: 'web' } });
  await using machine = await HostMachine.enroll(node, 'web-1');
  const started = join(machine.folder, 'started');
  const services = { orders: { reload: ['test', '-e', started] } };
  writeFileSync(machine.configFile, JSON.stringify({ ...JSON.parse(machine.read('agent.yaml')), services }));
  await machine.startAgent();
  const run = (line: string) =>
    runCli(line, createTerminal(machine.folder, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken }));
  const status = `agent status -config=${machine.configFile}`;
  const readCodes = (...lines: readonly string[]) => Promise.all(lines.map(async (line) => (await run(line)).code));
  const pollReport = () => expect.poll(async () => (await findHost(node, 'web-1'))?.services[0], { timeout: 20_000 });

  await pollReport().toMatchObject({ ready: false, error: expect.stringContaining('exited with status 1') });
  expect(await readCodes(status, 'service check orders', 'service check')).toEqual([2, 2, 2]);
  // The program's unit waits with this command, and its reload fails until it has started.
  expect(await readCodes(`${status} -wait=5s`)).toEqual([0]);

  writeFileSync(started, '');
  await pollReport().toMatchObject({ ready: true });
  expect(await readCodes(status, 'service check orders', 'service check')).toEqual([0, 0, 0]);
  for (const line of [status, 'service status orders', 'service check orders', 'host list']) {
    const { out } = await run(line);
    expect(out).toContain('delivered');
    expect(out).not.toMatch(/healthy|has all that it needs/);
  }

  await machine.agent?.stop();
  expect((await run('service status orders')).out).toMatch(/web-1 .* not ready/);
  expect((await run('service check')).out).toMatch(/orders +FAILED .*the agent has stopped/);

  // No definition can repair that, and the rollout waits for the host.
  await node.data('POST', 'sys/services/orders', {
    owner: 'shop',
    runs_on: { hosts: 'web' },
    env: { A: { value: 'a' } },
  });
  expect(await run('service check orders')).toMatchObject({
    code: 2,
    out: expect.stringContaining('Next step: start the agent'),
  });
  expect(await run('service rollout orders')).toMatchObject({
    code: 3,
    out: expect.stringContaining('its agent may be down'),
  });
});

test('a service is healthy only while its health command passes', async () => {
  await node.data('POST', 'sys/services/cart', { owner: 'shop', runs_on: { hosts: 'web' } });
  await using machine = await HostMachine.enroll(node, 'web-2');
  const running = join(machine.folder, 'running');
  const services = { cart: { health: ['test', '-e', running], health_timeout: '4s' } };
  writeFileSync(machine.configFile, JSON.stringify({ ...JSON.parse(machine.read('agent.yaml')), services }));
  await machine.startAgent();
  const run = (line: string) =>
    runCli(line, createTerminal(machine.folder, { VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken }));
  const status = `agent status -config=${machine.configFile}`;
  const pollCheck = () => expect.poll(async () => (await run('service check cart')).out, { interval: 500 });

  // The program's unit waits with this command, so it cannot depend on the program's health.
  expect((await run(`${status} -wait=30s`)).code).toBe(0);
  expect((await run(status)).code).toBe(2);
  writeFileSync(running, '');
  await pollCheck().toContain('cart has all that it needs');
  for (const line of [status, 'service status cart', 'host list']) expect((await run(line)).out).toContain('healthy');

  rmSync(running);
  await pollCheck().toMatch(/cart fails first at place web-2: .*health: test exited with status 1/);
  expect(await run(status)).toMatchObject({ code: 2, out: expect.stringMatching(/^cart +not ready/m) });
});
