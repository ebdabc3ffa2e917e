import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { prepareForServices } from '@lockstep/test/integration/workloads/hosts/enrolled-host.fixture';
import { createTemporaryFolder } from '@lockstep/test/support/temporary-folder';
import { expect, onTestFinished, test } from 'vitest';
import { openClusterFileHarness } from '../cluster-file.fixture.ts';

const folder = createTemporaryFolder('lockstep-many-services-').path;
const serviceCount = 1_000;
/** Each write derives the objects of its whole host group again, so only one group is large. */
const largeGroupSize = 250;
const selectGroup = (at: number): number => (at % (serviceCount / largeGroupSize) === 0 ? 0 : 1 + (at % 100));

test('applies 1,000 services, and continues after the CLI is killed', { timeout: 600_000 }, async () => {
  const { node, lockstep, close } = await openClusterFileHarness();
  onTestFinished(close);
  await prepareForServices(node);
  const services = Array.from({ length: serviceCount }, (_, at) => [
    `shop-${at}`,
    { owner: 'shop', runs_on: { hosts: `web-${selectGroup(at)}` }, env: { API: `secret/shop/${at}` } },
  ]);
  const content = { services: Object.fromEntries(services) };
  const file = join(folder, 'services.json');
  writeFileSync(file, JSON.stringify(content));

  const child = spawn(
    process.execPath,
    [join(import.meta.dirname, '../../../../../../scripts/bundle/cli.cjs'), 'apply', '-f', file],
    {
      env: { ...process.env, HOME: folder, VAULT_ADDR: node.http, VAULT_TOKEN: node.rootToken },
      stdio: ['ignore', 'ignore', 'pipe'],
    },
  );
  onTestFinished(() => void child.kill('SIGKILL'));
  const exit = once(child, 'exit');
  const lines: string[] = [];
  for await (const line of createInterface(child.stderr)) {
    lines.push(line);
    if (line === 'applied 300 of 1000 changes') child.kill('SIGKILL');
  }
  expect(await exit, lines.slice(-5).join('\n')).toEqual([null, 'SIGKILL']);
  expect(lines).toContain('checked 200 of 1000 services');

  const { code, out, err } = await lockstep('apply', content);
  expect(code, err.slice(-1_000)).toBe(0);
  expect(out).toMatch(/Plan: (700|6\d\d) to create, 0 to change/);
  expect(out.split('\n').length).toBeLessThan(serviceCount);
  const pruned = await lockstep('plan --prune', content);
  expect(pruned.out).toContain('0 to change, 0 to delete');
  expect(pruned.out).not.toMatch(/service-|hosts-/);
  expect(await lockstep('apply', content)).toEqual({ code: 0, out: 'Nothing differs.\n', err: '' });
  const { allowed_workloads: workloads } = await node.data('GET', 'spiffe/role/hosts-web-0');
  expect(workloads).toHaveLength(largeGroupSize);
});
