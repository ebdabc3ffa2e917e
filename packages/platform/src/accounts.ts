import { spawnSync } from 'node:child_process';
import { systemProgramTimeoutMs } from './limits.ts';
import { getOperatingSystem } from './operating-system.ts';

export type AccountDatabase = 'passwd' | 'group';

/**
 * Looks up a user or a group, in the local files and in any directory server that the machine uses.
 *
 * @param key - A name, or a numeric ID.
 * @returns The fields of passwd(5) or group(5), undefined if there is no such account, or `failed`.
 */
export function queryAccounts(
  database: AccountDatabase,
  key: string,
  system = getOperatingSystem(),
): readonly string[] | 'failed' | undefined {
  const options = { encoding: 'utf8', timeout: systemProgramTimeoutMs } as const;
  if (system === 'macos') {
    const [category, idAttribute] = database === 'passwd' ? ['user', 'uid'] : ['group', 'gid'];
    const attribute = /^\d+$/.test(key) ? idAttribute : 'name';
    const { status, stdout } = spawnSync('dscacheutil', ['-q', category, '-a', attribute, key], options);
    return status === 0 ? parseDirectoryRecord(database, stdout) : 'failed';
  }
  const { status, stdout } = spawnSync('getent', [database, key], options);
  if (status === 0) return stdout.trimEnd().split(':');
  // getent(1) exits with 2 if the key is not found.
  return status === 2 ? undefined : 'failed';
}

/** Parses the first record of dscacheutil(1), which has a line `NAME: VALUE` for each attribute. */
export function parseDirectoryRecord(database: AccountDatabase, output: string): readonly string[] | undefined {
  const [record = ''] = output.split('\n\n');
  const get = (name: string): string => new RegExp(`^${name}:(.*)`, 'm').exec(record)?.[1]?.trim() ?? '';
  if (get('name') === '') return undefined;
  if (database === 'group') return [get('name'), get('password'), get('gid'), get('users').replaceAll(' ', ',')];
  return ['name', 'password', 'uid', 'gid', 'gecos', 'dir', 'shell'].map(get);
}
