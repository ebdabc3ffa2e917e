import { randomBytes } from 'node:crypto';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { totp } from './engine.ts';

test.each([0, 1])('rejects every code that was valid before a restore or recovery (skew %i)', async (skew) => {
  const mount = tryEngine(totp, { random: randomBytes });
  const validate = async (name: string): Promise<unknown> => {
    const code = (await mount.request('read', `code/${name}`)).data?.['code'];
    return (await mount.request('write', `code/${name}`, { code })).data;
  };
  const key = { key: 'GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ', skew };
  await mount.request('write', 'keys/old', key);
  mount.markRollback();
  await mount.request('write', 'keys/new', key);
  expect(await validate('new')).toEqual({ valid: true });
  for (let period = 0; period <= skew; period++) {
    await expect(validate('old')).rejects.toThrow('code already used');
    mount.advance(30_000);
  }
  expect(await validate('old')).toEqual({ valid: true });
});
