// A team under `objects`. The comparison ignores the nested keys that a file omits, so both sides state their defaults.
// A file that omits `open` would otherwise leave an environment open.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField } from '@lockstep/contract/json';
import { listOwnPlaces } from '@lockstep/service/team-names';

const teamPath = /^sys\/teams\/([^/]+)$/;

export const isTeamPath = (path: string): boolean => teamPath.test(path);

/** Converts the response of a team's read. */
export function toComparableTeam(team: JsonObject): JsonObject {
  return mapEnvironments(team, (_, settings) => ({ open: false, ...settings }));
}

/** Resets the settings that an environment has, and that its declaration omits. */
export function addTeamDefaults(
  { path, data }: { readonly path: string; readonly data: JsonObject },
  current: JsonObject,
): JsonObject {
  const team = teamPath.exec(path)?.[1] ?? '';
  return mapEnvironments(data, (environment, settings) => {
    const stored = getObjectField(getObjectField(current, 'environments') ?? {}, environment) ?? {};
    const defaults = {
      runs_on: listOwnPlaces({ team, environment }),
      policies: [],
      token_bound_cidrs: [],
      token_max_ttl: 0,
      services: [],
    };
    const resets = Object.entries(defaults).filter(([key]) => key in stored);
    return { open: false, ...Object.fromEntries(resets), ...settings };
  });
}

/** Keeps a value that is neither a map nor null, so that the server refuses it. */
function mapEnvironments(team: JsonObject, map: (name: string, settings: JsonObject) => JsonObject): JsonObject {
  const environments = getObjectField(team, 'environments');
  if (environments === undefined) return team;
  const entries = Object.entries(environments).map(([name, value]) => {
    const settings = value === null ? {} : getObjectField(environments, name);
    return [name, settings === undefined ? value : map(name, settings)];
  });
  return { ...team, environments: Object.fromEntries(entries) };
}
