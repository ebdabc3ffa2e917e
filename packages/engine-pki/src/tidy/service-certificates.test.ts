import { harnessCaller } from '@lockstep/contract/try-engine';
import { beforeEach, expect, test } from 'vitest';
import {
  buildTestRoleFields,
  createTestPkiMount,
  getStringField,
  issue,
  type TestPkiMount,
} from '../pki-mount.fixture.ts';

const hourMs = 3_600_000;
let mount: TestPkiMount;

beforeEach(async () => {
  mount = await createTestPkiMount({ caller: { ...harnessCaller, policies: ['service/orders'] } });
});

async function issueFrom(role: string): Promise<string> {
  await mount.request('write', `roles/${role}`, buildTestRoleFields({}));
  return getStringField(
    await issue(mount, { common_name: 'a.example.com', ttl: '1h' }, `issue/${role}`),
    'serial_number',
  );
}

async function listAfter(hours: number): Promise<unknown> {
  mount.advance(hours * hourMs);
  await mount.runDue();
  return (await mount.request('list', 'certs')).data?.['keys'];
}

test("deletes only a service's certificate, 72 hours after its expiry", async () => {
  const own = await issueFrom('service-orders');
  const other = await issueFrom('service-mesh');
  expect(await listAfter(72)).toContain(own);
  expect(await listAfter(2)).not.toContain(own);
  expect(await listAfter(1_000)).toContain(other);
});

test('keeps a revoked certificate for one CRL lifetime after its expiry', async () => {
  const serial_number = await issueFrom('service-orders');
  await mount.request('write', 'config/crl', { expiry: '200h' });
  await mount.request('write', 'revoke', { serial_number });
  expect(await listAfter(200)).toContain(serial_number);
  expect(await listAfter(24)).not.toContain(serial_number);
});
