import { randomBytes } from 'node:crypto';
import { harnessCaller, tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { cubbyhole, cubbyholeListKeysMax } from './engine.ts';
import { cubbyholePrefix } from './keys.ts';

test('a list above the limit fails instead of omitting keys', async () => {
  const mount = tryEngine(cubbyhole, { random: randomBytes });
  mount.state.transact(1, (state) => {
    for (let index = 0; index < cubbyholeListKeysMax; index++)
      state.put(`${cubbyholePrefix(harnessCaller.tokenId)}a/${index}`, Buffer.from('{}'));
  });
  expect((await mount.request('list', 'a/')).data?.['keys']).toHaveLength(cubbyholeListKeysMax);
  await mount.request('write', 'a/last', { value: 'x' });
  await expect(mount.request('list', 'a/')).rejects.toMatchObject({ code: 'failed-precondition' });
});
