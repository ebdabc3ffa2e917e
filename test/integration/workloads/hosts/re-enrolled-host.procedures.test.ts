import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { waitUntil } from '../../../support/wait.ts';
import { declareService, isReady, startHost, startServiceCluster, waitForService } from '../agent/services.fixture.ts';
import { HostMachine } from './enrolled-host.fixture.ts';

it('keeps the files of a removed host, and replaces its revoked certificates when it enrolls again', async () => {
  const cluster = await startServiceCluster();
  onTestFinished(() => cluster.close());
  const { node } = cluster;
  const files = { 'tls.pem': { from: 'pki/issue/web', common_name: 'orders.example.com', field: 'certificate' } };
  await declareService(node, 'orders', { env: { API: 'secret/shop/api' }, files, identity: ['svid'] });
  await using machine = await startHost(node, 'web-1', { refresh_interval: '1s', services: ['orders'] });
  const isRevoked = async (): Promise<boolean> => {
    const { serialNumber } = new X509Certificate(machine.read('run/orders/tls.pem'));
    const serial = serialNumber.toLowerCase().replaceAll(/..(?!$)/g, '$&:');
    return (await node.data('GET', `pki/cert/${serial}`))['revocation_time'] !== 0;
  };
  await waitForService(machine, 'orders', isReady);
  const svid = machine.read('run/orders/svid.pem');
  expect(await isRevoked()).toBe(false);

  await node.data('POST', 'sys/hosts/groups/web/remove', { name: 'web-1' });
  await waitUntil(isRevoked);
  await waitForService(machine, 'orders', (status) => !status.isReady);
  expect(machine.read('run/orders/env')).toContain('hunter2');
  await expect.poll(() => machine.logged.join()).toMatch(/removed or contained.*lockstep agent enroll/);

  await machine.agent?.stop();
  expect(machine.logged.join()).not.toMatch(/no policy allows|auth explain/);
  const enrolled = await HostMachine.enroll(node, 'web-1');
  writeFileSync(join(machine.folder, 'agent-secret-id'), enrolled.read('agent-secret-id'));
  await machine.startAgent();
  await waitForService(machine, 'orders', isReady);
  expect(await isRevoked()).toBe(false);
  expect(machine.read('run/orders/svid.pem')).not.toBe(svid);
});
