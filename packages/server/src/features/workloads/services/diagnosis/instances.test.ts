import { expect, test } from 'vitest';
import { retainedVersionsMax } from '../../hosts/host-reports.ts';
import type { ServiceContext } from './context.ts';
import { listGroupHosts } from './instances.ts';
import { scannedHostsMax } from './limits.ts';

test('other work runs while the largest reports of a full group are compared', async () => {
  const retained = Array.from({ length: retainedVersionsMax.count }, (_, index) => `1:1:secret/shop/${index}`);
  const hosts = Array(scannedHostsMax).fill({ services: [{ name: 'orders', retained }] });
  const context = {
    service: { name: 'orders', definition: { runs_on: { hosts: 'web' } } },
    needs: [] as ServiceContext['needs'],
    call: { now: 0 },
    scan: { hosts: new Map<string, unknown>([['web', hosts]]) },
  } as ServiceContext;
  let hasYielded = false;
  setImmediate(() => {
    hasYielded = true;
  });
  expect((await listGroupHosts(context)).items).toHaveLength(scannedHostsMax);
  expect(hasYielded).toBe(true);
});
