import { expect, test } from 'vitest';
import { issue, createTestPkiMount, buildTestRoleFields } from '../pki-mount.fixture.ts';

test('revoking a lease revokes its certificate unless the certificate has expired', async () => {
  const mount = await createTestPkiMount();
  const reply = await mount.request('write', 'roles/leased', buildTestRoleFields({ generate_lease: true, ttl: '1h' }));
  expect(reply.warnings?.[0]).toContain('it is encouraged to disable generate_lease');
  const listRevokedSerials = async (): Promise<unknown> =>
    await mount.request('list', 'certs/revoked').then(
      ({ data }) => data?.['keys'],
      () => [],
    );
  const first = await issue(mount, { common_name: 'a.example.com' }, 'issue/leased');
  await issue(mount, { common_name: 'b.example.com' }, 'issue/leased');
  const [one, two] = mount.leases();
  if (one === undefined || two === undefined) throw new Error('expected two leases');
  expect(one).toMatchObject({ isRenewable: false, expiresMs: mount.nowMs() + 3600_000 });
  await mount.revoke(one);
  expect(await listRevokedSerials()).toEqual([first['serial_number']]);
  mount.advance(3600_000);
  await mount.revoke(two);
  expect(await listRevokedSerials()).toEqual([first['serial_number']]);
  await expect(
    issue(mount, { requests: [{ common_name: 'a.example.com' }] }, 'issue-many/leased'),
  ).resolves.toMatchObject({
    results: [{ error: expect.stringContaining('one at a time') }],
  });
});
