import { userInfo } from 'node:os';
import { expect, test } from 'vitest';
import { parseDirectoryRecord, queryAccounts } from './accounts.ts';

test('finds the current user by name and by ID, and no unknown user', () => {
  const { username, uid, gid } = userInfo();
  for (const key of [username, String(uid)])
    expect(queryAccounts('passwd', key)?.slice(2, 4)).toEqual([String(uid), String(gid)]);
  expect(queryAccounts('passwd', 'no-such-user')).toBeUndefined();
});

test('reads the first user that macOS lists', () => {
  const record =
    'name: ann\npassword: ********\nuid: 501\ngid: 20\ndir: /Users/ann\nshell: /bin/zsh\ngecos: Ann Lee\n\n';
  expect(parseDirectoryRecord('passwd', record + record.replace('501', '502'))?.join(':')).toBe(
    'ann:********:501:20:Ann Lee:/Users/ann:/bin/zsh',
  );
});

test.each([
  ['name: admin\npassword: *\ngid: 80\nusers: root ann \n\n', 'admin:*:80:root,ann'],
  ['name: orders\npassword: *\ngid: 600\n\n', 'orders:*:600:'],
  ['', undefined],
])('reads the group %j of macOS', (output, entry) => {
  expect(parseDirectoryRecord('group', output)?.join(':')).toBe(entry);
});
