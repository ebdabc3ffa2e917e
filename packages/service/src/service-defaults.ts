import { listPlaceGroups } from '@lockstep/reports/service-place';
import type { ServicePlace } from '@lockstep/reports/service-reports';
import { getLoginMount, isPlaceAllowed } from './places.ts';

/**
 * Returns the `owner` and `runs_on` that a service of a team's environment has by default.
 *
 * The place is the host group with the environment's name, if the environment allows that. Otherwise it is the
 * environment's only place, where `NAMESPACE/*` stands for the service account with the service's name. There is no
 * default among several places, or for another wildcard.
 *
 * @param environment - The environment's full name, such as `shop-staging`.
 * @param places - The environment's `runs_on`, if it has one.
 */
export function getServiceDefaults(
  service: string,
  environment: string,
  places: readonly ServicePlace[] | undefined,
): { readonly owner: string; readonly runs_on?: ServicePlace } {
  const own = { hosts: environment };
  if (places === undefined || isPlaceAllowed(places, own, getLoginMount(own)))
    return { owner: environment, runs_on: own };
  const [only, ...others] = places;
  if (only === undefined || others.length > 0 || listPlaceGroups(only).length > 1) return { owner: environment };
  const place = 'kubernetes' in only ? { ...only, kubernetes: only.kubernetes.replace(/\/\*$/, `/${service}`) } : only;
  return JSON.stringify(place).includes('*') ? { owner: environment } : { owner: environment, runs_on: place };
}
