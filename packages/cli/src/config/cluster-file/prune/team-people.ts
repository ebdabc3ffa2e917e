import { getStringArrayField } from '@lockstep/contract/json';
import { mapTeamGroups } from '../../../access/team/list-teams.ts';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { mapServices } from '../../../workloads/service/requests.ts';
import { isDeclaredByEntity } from '../invited-users.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import type { UndeclaredGrant } from './policy-grants.ts';

const userPath = /^auth\/userpass\/users\/([^/]+)$/;

/**
 * Omits the invited users who belong to a team, unless they have policies of their own. No file declares a team's
 * people, so `--prune` would otherwise delete their logins.
 */
export async function omitTeamPeople(
  api: ApiClient,
  grants: readonly UndeclaredGrant[],
): Promise<readonly UndeclaredGrant[]> {
  if (!grants.some(({ path }) => userPath.test(path))) return grants;
  const groups = [...(await mapTeamGroups(api)).keys()];
  if (groups.length === 0) return grants;
  try {
    const memberIds = await mapServices(groups, async (group) =>
      getStringArrayField(await readIfExists(api, `identity/group/name/${group}`), 'member_entity_ids'),
    );
    const people = new Set<unknown>(memberIds.flat());
    const isOmitted = await mapServices(grants, async ({ path }) => {
      const [, name] = userPath.exec(path) ?? [];
      if (name === undefined || !people.has((await readIfExists(api, `identity/entity/name/${name}`))?.['id']))
        return false;
      return isDeclaredByEntity((await readIfExists(api, path)) ?? {});
    });
    return grants.filter((_, index) => isOmitted[index] !== true);
  } catch (error) {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
    const reason = 'your token may not examine whether the user belongs to a team';
    return grants.map((grant) => (userPath.test(grant.path) ? { reason, ...grant } : grant));
  }
}
