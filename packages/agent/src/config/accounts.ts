// Decides which Unix user or group can read a workload's directory.
import { existsSync, readFileSync } from 'node:fs';
import { type AccountDatabase, queryAccounts } from '@lockstep/platform/accounts';
import type { DirectoryAccess } from '../directory/workload-directory.ts';
import type { Setting } from '@lockstep/service/delivery/setting';

export interface Account {
  readonly access: DirectoryAccess;
  /** Undefined for a group. */
  readonly userId: number | undefined;
  /** Says why a service's files are not given to the user of its name. */
  readonly note?: string;
  /** Whether such a user exists, or may exist, and cannot read the files. */
  readonly isUserRefused?: boolean;
}

/**
 * Parses the keys `user` and `group` of a workload. Without either, only the agent's user has access.
 *
 * @throws {ConfigError}
 */
export function parseAccount(workload: Setting): Account {
  const user = workload.get('user').optional;
  const group = workload.get('group').optional;
  if (group !== undefined) {
    user?.fail('cannot be combined with group');
    const name = parseAccountName(group);
    const id = /^\d+$/.test(name) ? name : lookUp('group', name)?.[2];
    if (id === undefined || Number(id) >= 2 ** 32 - 1) return group.fail('is not a group of this machine');
    return { access: { kind: 'group', groupId: Number(id) }, userId: undefined };
  }
  if (user === undefined) return getAgentAccount();
  const [name, , userId, groupId = ''] =
    lookUp('passwd', parseAccountName(user)) ?? user.fail('is not a user of this machine');
  // A primary group such as `users` or `nogroup` would give the workload's identity to other users.
  if (lookUp('group', groupId)?.[0] !== name)
    user.fail(`has the primary group ${groupId}, which has another name and may be shared; set group instead`);
  return { access: { kind: 'group', groupId: Number(groupId) }, userId: Number(userId) };
}

/**
 * Returns the account of the user that has a service's name. The service's owner chose that name, and may know nothing
 * of this machine. So unless the user has a group of its own, only the agent's user gets access, and `note` says why.
 */
export function findServiceAccount(service: string): Account {
  const refuse = (reason: string, isUserRefused = true): Account => ({
    ...getAgentAccount(),
    isUserRefused,
    note: `only the agent's user can read the files, because ${reason}; to change that, set user or group for the service`,
  });
  const entry = queryAccounts('passwd', service);
  if (entry === 'failed') return refuse(`the lookup of the user "${service}" failed`);
  const [name, , userId, groupId = ''] = entry ?? [];
  // The lookup takes a number for an ID.
  if (name !== service) return refuse(`this machine has no user "${service}"`, false);
  // Root can read the files anyway, and its group often has other members.
  if (Number(userId) === 0 || Number(userId) === process.geteuid?.()) return getAgentAccount();
  if (!isPrivateGroup(service, groupId)) return refuse(`the primary group of the user "${service}" may be shared`);
  if (process.geteuid?.() !== 0 && process.getgroups?.().includes(Number(groupId)) !== true)
    return refuse(`the agent is neither root nor a member of the group "${service}"`);
  return { access: { kind: 'group', groupId: Number(groupId) }, userId: Number(userId) };
}

const getAgentAccount = (): Account => ({ access: { kind: 'agent' }, userId: process.geteuid?.() });

function isPrivateGroup(user: string, groupId: string): boolean {
  const [name, , , members = ''] = lookUp('group', groupId) ?? [];
  // Unrelated programs run as `nobody` and `daemon`.
  if (name !== user || groupId === '0' || /^((nfs)?nobody|daemon)$/.test(user)) return false;
  // A group's entry omits the users whose primary group it is. Listing those of a directory server could take minutes.
  const localUsers = (existsSync('/etc/passwd') ? readFileSync('/etc/passwd', 'utf8') : '')
    .split('\n')
    .map((line) => line.split(':'));
  const users = [...members.split(','), ...localUsers.flatMap(([other = '', , , id]) => (id === groupId ? other : []))];
  // An agent that is not root must be a member.
  const agent = lookUp('passwd', String(process.geteuid?.()))?.[0];
  return users.every((other) => ['', user, agent].includes(other));
}

const parseAccountName = (setting: Setting): string => setting.asText(/^\w[\w.@$ -]*$/, 'a name or a number');

function lookUp(database: AccountDatabase, key: string): readonly string[] | undefined {
  const entry = queryAccounts(database, key);
  return entry === 'failed' ? undefined : entry;
}
