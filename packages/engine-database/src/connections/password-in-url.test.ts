import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { expect, test } from 'vitest';
import { findPasswordInUrl } from './password-in-url.ts';

test.each([
  ['postgresql://u:se:c@ret@db:5432/x', 'se:c@ret'],
  ['postgresql://db/x?user=u&password=secret&sslmode=disable', 'secret&sslmode=disable'],
  ['host=db user=u password=secret', 'secret'],
  ["host=db password = 'se cret' user=u", "'se cret'"],
  ['u:se:c@ret@tcp(db:3306)/x?tls=true', 'se:c@ret'],
  ['u:secret@unix(/run/mysqld.sock)/', 'secret'],
  ['u:secret@(db)/', 'secret'],
  ['u:secret@tcp6(db)/', 'secret'],
  [' postgresql://u:secret@db1,db2/x', 'secret'],
  ['password=se\\ cret host=db', 'se\\ cret'],
  ['postgresql://db/x?password={{password}}&sslmode=require', undefined],
  ['u:secret@/x', 'secret'],
  ['postgresql://{{username}}:{{password}}@db/x', undefined],
  ['{{username}}:{{ password }}@tcp(db)/', undefined],
  ["host=db password='{{password}}'", undefined],
  ['postgresql://db:5432/x', undefined],
  ['host=::1 user=a@b', undefined],
  ['', undefined],
])('the password in %s is %s', (url, password) => {
  expect(findPasswordInUrl(url)).toBe(password);
});

test.each([':', '@', 'password=', "password='", 'a://:', '@tcp('])(
  'handles many repetitions of %s quickly',
  (fragment) => {
    const start = readOwnThreadCpuMs();
    for (const prefix of ['', 'a://', 'u:']) findPasswordInUrl(prefix + fragment.repeat(100_000));
    expect(readOwnThreadCpuMs() - start).toBeLessThan(2_000);
  },
);
