import { expect, test } from 'vitest';
import { parseAddress } from '../addresses.ts';
import { createEndpoint, resolveEndpoint } from './endpoint.ts';

test('opens no connection to an IP address that its name no longer has', async () => {
  const name = { address: parseAddress('localhost', 8200), isLearned: false, isFallback: false };
  const current = await resolveEndpoint(createEndpoint(name));
  expect(await resolveEndpoint(createEndpoint(name, { address: '127.0.0.9', family: 4 }))).toEqual(current);
  expect(await resolveEndpoint(createEndpoint(name, current.at(-1)))).toEqual(current.slice(-1));
});
