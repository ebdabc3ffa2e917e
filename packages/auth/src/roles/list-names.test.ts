import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, it } from 'vitest';
import { approle } from '../approle/engine.ts';

it.each([0, -1, '-1'])('lists every role for the limit %j, as OpenBao does', async (limit) => {
  const mount = tryEngine(approle, { random: randomBytes, mountPath: 'auth/approle/' });
  for (const name of ['a', 'b']) await mount.request('write', `role/${name}`);
  expect((await mount.request('list', 'role', { limit })).data).toEqual({ keys: ['a', 'b'] });
});
