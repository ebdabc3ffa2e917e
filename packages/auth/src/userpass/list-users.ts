import type { Call, Decision } from '@lockstep/contract/engine';
import type { PageRequest } from '@lockstep/contract/list-page';
import { filterYielding } from '@lockstep/contract/work-budget';
import { listNames } from '../roles/list-names.ts';
import { rolePrefix } from '../roles/role-name.ts';
import type { UserpassFact } from './facts.generated.ts';
import { dummyHash, users } from './users.ts';

/** Lists a page of users. `key_info` has only those whom a restore has returned without a password. */
export async function listUsers(call: Call, page: PageRequest): Promise<Decision<UserpassFact>> {
  const keys = await listNames(call, rolePrefix, page);
  const lacking = await filterYielding(keys, (name) => users.find(call.state, name)?.passwordHash === dummyHash);
  if (lacking.length === 0) return { reply: { data: { keys } } };
  const info = Object.fromEntries(lacking.map((name) => [name, { has_password: false }]));
  return { reply: { data: { keys, key_info: info } } };
}
