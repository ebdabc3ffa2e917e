import type { ServiceIdentity } from '@lockstep/reports/service-reports';
import { expect, test } from 'vitest';
import { keepEarlierIdentity, listIdentityWarnings } from './delivered-identity.ts';

const declare = (identity: ServiceIdentity | undefined, definition: object = {}) => ({
  definition: { owner: 'shop', runs_on: { hosts: 'web' }, ...definition },
  delivery: { env: {}, files: {}, spiffe: { id: '', role: '', peers: [], ...(identity && { identity }) } },
});

test('a service of 0.1.0-rc.1 keeps both credentials until its definition has identity', () => {
  const earlier = declare(undefined);
  const asking = declare(['svid'], { identity: ['svid'] });
  expect(keepEarlierIdentity(declare([]), earlier)).toStrictEqual(earlier.delivery);
  expect(keepEarlierIdentity(asking, earlier)).toEqual(asking.delivery);
  for (const before of [undefined, asking])
    expect(keepEarlierIdentity(declare([]), before).spiffe?.identity).toEqual([]);
});

test('a write warns of a removed credential, and of a peer without an SVID', () => {
  const peers = new Map([
    ['cart', declare([])],
    ['web', declare(['svid'])],
  ]);
  const service = declare(['svid'], { peers: ['cart', 'missing', 'web'] });
  expect(listIdentityWarnings(service, declare(undefined), (name) => peers.get(name))).toEqual([
    expect.stringContaining('no longer receives its token'),
    expect.stringContaining('"cart" receives no SVID'),
  ]);
});
