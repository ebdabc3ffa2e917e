import { expect, test } from 'vitest';
import { issue, createTestPkiMount } from '../pki-mount.fixture.ts';
import { countExpiringCertificates } from './expiring.ts';

test('counts expiring certificates by the hour and excludes expired ones', async () => {
  const mount = await createTestPkiMount({ root: { ttl: '700h' }, role: { max_ttl: '600h' } });
  const counts = async (): Promise<unknown> => await countExpiringCertificates(mount.state.readable, mount.nowMs());
  for (const ttl of ['30m', '90m', '23h', '100h', '500h']) await issue(mount, { common_name: 'a.example.com', ttl });
  expect(await counts()).toEqual({ '1h': 1, '24h': 3, '168h': 4, '720h': 6 });
  mount.advance(2 * 3600_000);
  expect(await counts()).toEqual({ '1h': 0, '24h': 1, '168h': 2, '720h': 4 });
});
