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
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { createTeam, decide } from '../access-grants/team.fixture.ts';
import { HostMachine } from '../hosts/enrolled-host.fixture.ts';
import { Client, setUpFleet } from './fleet.fixture.ts';

const node = await startTestNode({ isInProcess: true });
const root = new Client({ node });

beforeAll(async () => {
  await setUpFleet(root);
  await root.ask('pki/config/crl', { auto_rebuild: true });
});
afterAll(() => node.close());

/**
 * Issues a certificate, and deletes its record. The result imports it again, and reports whether the CRL then lists it.
 */
async function loseCertificate(client: Client): Promise<() => Promise<boolean>> {
  const { runtime } = node;
  const serial = (await client.ask('pki/issue/web', { common_name: 'a' }, 'data.serial_number')).replaceAll(':', '');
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
    await root.send('pki/crl');
    await repeatFacts(runtime, toTransaction({ ...record, type: 'certificateIssued', serial }), [0]);
    await root.ask(`pki/cert/${serial}`);
    return (await root.send('pki/crl')).bytes.includes(serial, 0, 'hex');
  };
}

test.each(['contained', 'released'])('revokes the certificate of a %s principal, and no other', async (principal) => {
  const importOwn = await loseCertificate(await root.enroll(principal));
  const importOther = await loseCertificate(root);
  await root.contain(principal);
  if (principal === 'released') await root.ask('sys/containment/release', { principal });
  expect([await importOwn(), await importOther()]).toEqual([true, false]);
});

test('keeps a certificate that an offboarding spares', async () => {
  const failBack = await loseCertificate(await root.enroll('leaver'));
  await root.contain('leaver', { since: '0s' });
  expect(await failBack()).toBe(false);
});

test('revokes the certificate of a removed host', async () => {
  const host = root.with({ token: await (await HostMachine.enroll(node, 'web-1')).logIn() });
  await root.ask(`identity/entity/id/${await host.lookUp('entity_id')}`, { policies: 'all' });
  const failBack = await loseCertificate(host);
  await root.ask('sys/hosts/groups/web/remove', { name: 'web-1' });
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
