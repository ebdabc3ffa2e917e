import { listPlaceGroups } from '@lockstep/contract/service-place';
import type { HostServiceReport } from '@lockstep/contract/service-reports';
import { mapYielding } from '@lockstep/contract/work-budget';
import { getServicePath } from '@lockstep/service/names';
import { parseDefinition } from '@lockstep/service/parse-definition';
import { readVersion, readVersionIndex } from '../../../apply/history/records.ts';
import type { RolloutContext } from './revisions.ts';

type Declaration = Readonly<Record<'groups' | 'paths', readonly string[]>>;

/**
 * Returns a function that lists those of `paths` which a service has delivered to a host group, from the reported definition up
 * to, but without, the newest. It covers the versions that the service's history still has.
 */
export function createFormerPathFinder(
  { runtime, scope }: RolloutContext,
  paths: ReadonlySet<string>,
): (report: HostServiceReport, group: string) => Promise<readonly string[]> {
  const state = runtime.state(scope.mounts.history);
  const read = (name: string, version: number): Declaration => {
    const content = readVersion(state, getServicePath(name), version)?.content;
    if (content === undefined) return { groups: [], paths: [] };
    const { definition, sources } = parseDefinition(name, JSON.parse(Buffer.from(content).toString()));
    const declared = new Set(sources.map(({ path }) => path));
    return { groups: listPlaceGroups(definition.runs_on), paths: [...declared.intersection(paths)] };
  };
  const declarations = new Map<string, Declaration>();
  return async ({ name, version: reported }, group) => {
    const { lastVersion, sizes } = readVersionIndex(state, getServicePath(name));
    const versions = sizes.map((_, age) => lastVersion - age).filter((one) => one >= reported && one < lastVersion);
    const found = await mapYielding(versions, (version) => {
      const key = `${name} ${version}`;
      const declaration = declarations.get(key) ?? read(name, version);
      declarations.set(key, declaration);
      return declaration.groups.includes(group) ? declaration.paths : [];
    });
    return found.flat();
  };
}
