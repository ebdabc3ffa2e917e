import { expect, onTestFinished, test } from 'vitest';
import { startTestNode } from '../../support/cluster/test-cluster.ts';
import { describeOutcome, ifState, readState } from '../../support/preconditions.fixture.ts';

test('an MFA method is deleted with the state of 5,100 enrollments, unless they have changed', async () => {
  const node = await startTestNode();
  onTestFinished(() => node.close());
  const root = node.client;
  const totp = 'identity/mfa/method/totp';
  const method_id = String((await root.write(totp, { issuer: 'shop' }))['method_id']);
  const enroll = async () => {
    const { id } = await root.write('identity/entity', {});
    await root.write(`${totp}/admin-import`, { method_id, entity_id: id, key: 'A'.repeat(32) });
  };
  const readEnrollments = () => readState(root, `${totp}/${method_id}/enrollments?list=true`);
  const remove = async (state: string) =>
    describeOutcome(await root.call('DELETE', `${totp}/${method_id}`, { headers: ifState(state) }));
  for (let count = 0; count < 5_100; count += 50) await Promise.all(Array.from({ length: 50 }, enroll));

  const earlier = await readEnrollments();
  await enroll();
  expect(await remove(earlier)).toBe('412 stale');
  expect(await remove(await readEnrollments())).toBe('ok');
}, 300_000);
