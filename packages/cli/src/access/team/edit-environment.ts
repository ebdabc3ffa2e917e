import { isDeepStrictEqual } from 'node:util';
import type { JsonObject } from '@lockstep/client/client';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import type { EnvironmentSettings } from '@lockstep/reports/team-reports';
import { type EnvironmentName, listOwnPlaces } from '@lockstep/service/team-names';
import { createLocalError } from '../../program/failure.ts';
import { requireNonEmptyOption } from '../../program/option-values.ts';

export interface EnvironmentOptions {
  readonly open?: boolean;
  readonly protect?: boolean;
  readonly remove?: boolean;
  readonly hosts?: readonly string[];
  readonly kubernetes?: readonly string[];
  readonly github?: readonly string[];
  readonly gitlab?: readonly string[];
  readonly mount?: string;
  readonly policy?: readonly string[];
  readonly service?: readonly string[];
  readonly tokenBoundCidr?: readonly string[];
  readonly tokenMaxTtl?: string;
}

/** Returns the settings of an environment after the options of `team set`. */
export function editEnvironment(
  name: EnvironmentName,
  old: EnvironmentSettings,
  options: EnvironmentOptions,
): JsonObject {
  const { policy, service, tokenBoundCidr, tokenMaxTtl, remove = false } = options;
  const places = listGivenPlaces(options);
  if (remove && places.length === 0 && (policy ?? service ?? tokenBoundCidr) === undefined)
    throw createLocalError('--remove needs what to remove', 'To delete the environment, use --delete.');
  const edit = <T>(field: string, present: readonly T[] = [], given: readonly T[] = []): readonly T[] => {
    const includes = (list: readonly T[], item: T): boolean => list.some((one) => isDeepStrictEqual(one, item));
    const absent = given.filter((item) => !includes(present, item));
    if (!remove) return [...present, ...absent];
    if (absent.length > 0)
      throw createLocalError(
        `the ${field} of ${name.environment} lack ${JSON.stringify(absent[0])}`,
        'See lockstep team show.',
      );
    return present.filter((item) => !includes(given, item));
  };
  const oldPlaces = (old.runs_on ?? listOwnPlaces(name)).flatMap((place): readonly ServicePlace[] =>
    'hosts' in place ? listPlaceGroups(place).map((hosts) => ({ hosts })) : [place],
  );
  return {
    ...old,
    open: options.open ?? (options.protect !== true && old.open === true),
    ...(places.length > 0 && { runs_on: edit('places', oldPlaces, places) }),
    policies: edit('policies', old.policies, policy),
    services: edit('adopted services', old.services, service),
    token_bound_cidrs: edit('address blocks', old.token_bound_cidrs, tokenBoundCidr),
    ...(tokenMaxTtl !== undefined && { token_max_ttl: tokenMaxTtl }),
  };
}

function listGivenPlaces({
  hosts = [],
  kubernetes = [],
  github = [],
  gitlab = [],
  mount,
}: EnvironmentOptions): readonly ServicePlace[] {
  for (const place of kubernetes) requireNonEmptyOption('--kubernetes', place);
  const logins = [
    ...kubernetes.map((place) => ({ kubernetes: place.includes('/') ? place : `${place}/*` })),
    ...github.map((job) => ({ github: parseJob('--github', job) })),
    ...gitlab.map((job) => ({ gitlab: parseJob('--gitlab', job) })),
  ];
  if (mount !== undefined && logins.length === 0)
    throw createLocalError('--mount needs --kubernetes, --github or --gitlab');
  return [
    ...hosts.map((group) => ({ hosts: group })),
    ...logins.map((place) => (mount === undefined ? place : { ...place, mount })),
  ];
}

function parseJob(option: string, text: string): { readonly repository: string; readonly branch: string } {
  const [, repository, branch] = /^([^@]+)@(.+)$/.exec(text) ?? [];
  if (repository === undefined || branch === undefined)
    throw createLocalError(`${option} must be REPOSITORY@BRANCH`, 'Give a value such as acme/shop@main.');
  return { repository, branch };
}
