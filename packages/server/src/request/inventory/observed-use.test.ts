import { expect, it } from 'vitest';
import { omitUnrecordedName } from './observed-use.ts';

it.each([
  ['transit/keys/hvs.CAESIJ0123456789abcdefgh/config', 'transit/keys/'],
  ['transit/keys/s.0123456789abcdefghijklmn', 'transit/keys/'],
  ['cubbyhole/notes/today', 'cubbyhole/'],
  ['auth/token/lookup-accessor/8cQ2', 'auth/token/lookup-accessor/'],
  ['sys/leases/renew/db/creds/app/8cQ2', 'sys/leases/renew/db/creds/app/'],
  ['sys/remount/status/8cQ2', 'sys/remount/status/'],
  ['sys/cluster/invites/8cQ2', 'sys/cluster/invites/'],
  ['pki/cert/01:02:03:04:05:06:07:08:09:0a:0b:0c:0d:0e:0f:10', 'pki/cert/'],
])('records only the folder of %s', (path, folder) => {
  expect(omitUnrecordedName(path)).toBe(folder);
});

it.each(['cubbyhole/response', 'auth/token/lookup-self', 'pki/cert/ca', 'db/creds/app'])(
  'records all of %s',
  (path) => {
    expect(omitUnrecordedName(path)).toBe(path);
  },
);
