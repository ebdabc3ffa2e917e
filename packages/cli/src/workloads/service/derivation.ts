// Recognizes the objects that belong to a service, host group or team. A name alone does not show that, because a
// role such as `service-account` may have been written by hand.
import { getStringArrayField } from '@lockstep/contract/json';
import type { HostGroupList } from '@lockstep/reports/service-reports';
import { getServicePath, namePattern } from '@lockstep/service/names';
import { decodeReport } from '../../access/reports/read-report.ts';
import { type ApiClient, listIfAny } from '../../connection/api.ts';
import { readIfExists } from '../../config/cluster-file/kinds/resource-handler.ts';
import { CliError } from '../../program/failure.ts';
import { createTeamFinder } from '../../access/team/list-teams.ts';

/** Whether an object belongs to a service, host group or team. It is `unknown` if the token may not read that. */
export type Derivation =
  | { readonly kind: 'none' }
  | { readonly kind: 'derived'; readonly from: string }
  | { readonly kind: 'unknown'; readonly denial: CliError };

export type DerivationFinder = (path: string) => Promise<Derivation>;

const derivedName = /^(?:sys\/policies\/acl\/(service\/|hosts-)|.+\/roles?\/(service-|hosts-))([^/]+)$/;

/** Returns a function that examines the API paths of one namespace. It reads each service at most once. */
export function createDerivationFinder(api: ApiClient): DerivationFinder {
  const services = new Map<string, ReturnType<typeof readIfExists>>();
  let groups: Promise<HostGroupList['key_info']> | undefined;
  const findTeam = createTeamFinder(api);
  const listDerived = async (isGroup: boolean, name: string): Promise<readonly string[]> => {
    if (isGroup) return (await (groups ??= readHostGroups(api)))[name]?.derived ?? [];
    const service = services.get(name) ?? readIfExists(api, getServicePath(name));
    services.set(name, service);
    return getStringArrayField((await service) ?? {}, 'derived');
  };
  return async (path) => {
    const team = await findTeam(path);
    if (team !== undefined) return { kind: 'derived', from: `team "${team}"` };
    const [, policyPrefix, rolePrefix, name = ''] = derivedName.exec(path) ?? [];
    if (!namePattern.test(name)) return { kind: 'none' };
    const isGroup = (policyPrefix ?? rolePrefix) === 'hosts-';
    try {
      const isDerived = (await listDerived(isGroup, name)).includes(path);
      return isDerived
        ? { kind: 'derived', from: `${isGroup ? 'host group' : 'service'} "${name}"` }
        : { kind: 'none' };
    } catch (error) {
      if (error instanceof CliError && error.status === 403) return { kind: 'unknown', denial: error };
      throw error;
    }
  };
}

async function readHostGroups(api: ApiClient): Promise<HostGroupList['key_info']> {
  const response = await listIfAny(api, 'sys/host-groups');
  return response === undefined ? {} : decodeReport<HostGroupList>(response).key_info;
}
