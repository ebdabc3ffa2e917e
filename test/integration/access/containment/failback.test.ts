// A failback imports certificates after the scans that would have revoked them. test/regions/promotion.test.ts runs the
// command.
import { retiringPrefix } from '@lockstep/auth/token/containment/retirements';
import { rootNamespace } from '@lockstep/contract/ids';
import { certificateCodec, pkiFacts } from '@lockstep/engine-pki/facts.generated';
import { certificateStorageKey } from '@lockstep/engine-pki/keys';
import { getStore } from '@lockstep/server/features/access/containment/store';
import { repeatFacts } from '@lockstep/server/features/cluster/regions/failback/failback-routes';
import { listCredentialMounts } from '@lockstep/server/request/routing/resolve-mount';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { enrollAppRole, lookUpSelf, setUpFleet } from '../../../support/fleet.fixture.ts';
import type { TestClient } from '../../../support/test-client.ts';
import { createTeam, decide } from '../access-grants/team.fixture.ts';
import { HostMachine } from '../../workloads/hosts/enrolled-host.fixture.ts';
import { containPrincipal } from './containment.fixture.ts';

const node = await startTestNode({ isInProcess: true });
const root = node.client;

beforeAll(async () => {
  await setUpFleet(root);
  await root.write('pki/config/crl', { auto_rebuild: true });
});
afterAll(() => node.close());

/**
 * Issues a certificate, and deletes its record. The result imports it again, and reports whether the CRL then lists it.
 */
async function loseCertificate(client: TestClient): Promise<() => Promise<boolean>> {
  const { runtime } = node;
  const serial = (await client.write('pki/issue/web', { common_name: 'a' }, 'data.serial_number')).replaceAll(':', '');
  const { view } =
    listCredentialMounts(runtime, rootNamespace).find((one) => one.view.path === 'pki/') ?? expect.unreachable();
  const record = certificateCodec.decode(
    runtime.state(view.id).get(certificateStorageKey(serial)) ?? expect.unreachable(),
  );
  const toTransaction = (fact: Parameters<typeof pkiFacts.encode>[0]) => ({
    facts: [{ mount: view.id, factVersion: runtime.factVersion, fact: pkiFacts.encode(fact) }],
    expects: [],
    idempotency: undefined,
    restoredIndex: 0,
  });
  await runtime.recordFacts(toTransaction({ type: 'certificateDeleted', serial }));
  return async () => {
    await root.call('GET', 'pki/crl');
    await repeatFacts(runtime, toTransaction({ ...record, type: 'certificateIssued', serial }), [0]);
    await root.read(`pki/cert/${serial}`);
    return (await root.call('GET', 'pki/crl')).bytes.includes(serial, 0, 'hex');
  };
}

test.each(['contained', 'released'])('revokes the certificate of a %s principal, and no other', async (principal) => {
  const importOwn = await loseCertificate(await enrollAppRole(root, principal));
  const importOther = await loseCertificate(root);
  await containPrincipal(root, principal);
  if (principal === 'released') await root.write('sys/containment/release', { principal });
  expect([await importOwn(), await importOther()]).toEqual([true, false]);
});

test('keeps a certificate that an offboarding spares', async () => {
  const failBack = await loseCertificate(await enrollAppRole(root, 'leaver'));
  await containPrincipal(root, 'leaver', { since: '0s' });
  expect(await failBack()).toBe(false);
});

test('revokes the certificate of a removed host', async () => {
  const host = root.with({ token: await (await HostMachine.enroll(node, 'web-1')).logIn() });
  await root.write(`identity/entity/id/${await lookUpSelf(host, 'entity_id')}`, { policies: 'all' });
  const failBack = await loseCertificate(host);
  await root.write('sys/hosts/groups/web/remove', { name: 'web-1' });
  await expect.poll(() => getStore(node.runtime).keys({ prefix: retiringPrefix, limit: 1 })).toEqual([]);
  expect(await failBack()).toBe(true);
});

test('revokes the certificate of an access grant that has ended', async () => {
  const { mia, grant } = await createTeam(root, 'pki/issue/web');
  const id = await grant();
  const failBack = await loseCertificate(mia);
  await decide(mia, id, 'end');
  expect(await failBack()).toBe(true);
});
