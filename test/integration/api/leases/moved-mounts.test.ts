import { newSweepCursor, sweepExpiredRecords } from '@lockstep/server/features/api/cleanup/sweep';
import { expect, onTestFinished, test } from 'vitest';
import { openRestoreTestNode } from '../../../support/restoring-node.fixture.ts';
import { waitTimeoutMs } from '../../../support/wait.ts';

test("revokes the tokens of an auth mount that moves during another mount's move", async () => {
  const { node, ask, close } = await openRestoreTestNode();
  onTestFinished(close);
  const write = (path: string, data: object) => ask({ operation: 'write', path, data: { ...data } });
  const cursor = newSweepCursor();
  const sweep = () => sweepExpiredRecords(node.runtime, performance.now() + waitTimeoutMs, cursor);
  for (const name of ['a', 'b']) await write(`sys/auth/${name}`, { type: 'approle' });
  await write('auth/a/role/web', { role_id: 'web' });
  await write('auth/a/role/web/custom-secret-id', { secret_id: 'secret' });
  const { auth } = await write('auth/a/login', { role_id: 'web', secret_id: 'secret' });
  for (const name of ['b', 'a']) {
    await write('sys/remount', { from: `auth/${name}`, to: `auth/${name}-moved` });
    await sweep();
  }
  for (let round = 0; round < 3; round++) await sweep();
  const token = auth?.clientToken ?? expect.unreachable();
  await expect(node.send({ operation: 'read', path: 'auth/token/lookup-self', token })).rejects.toThrow('denied');
});
