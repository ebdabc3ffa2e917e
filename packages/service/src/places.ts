// Parses the place of a service and the places of an owner record, and compares them.
import { ConfigError, parseJsonSettings, type Setting } from './delivery/setting.ts';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { ServicePlace } from '@lockstep/contract/service-reports';
import { ownerPlacesBytesMax } from './limits.ts';
import { namePattern, nameRule, pathPattern, pathRule, spiffeAuthMount } from './names.ts';

const kinds = ['hosts', 'kubernetes', 'github', 'gitlab'] as const;

/** The pattern of each value, with the words that complete "must be …". */
type PlaceSyntax = {
  readonly [Key in 'hosts' | 'kubernetes' | 'repository' | 'branch']: readonly [pattern: RegExp, rule: string];
};

const exactSyntax: PlaceSyntax = {
  hosts: [namePattern, `the name of a host group: ${nameRule}`],
  kubernetes: [
    /^[a-z\d][a-z\d-]{0,62}\/[a-z\d][a-z\d.-]{0,252}$/,
    'a service account as NAMESPACE/NAME, without a wildcard',
  ],
  repository: [/^(?=.{1,255}$)[\w.-]+(\/[\w.-]+)+$/, 'a path such as acme/shop, without a wildcard'],
  branch: [/^(?!refs\/)[\w.+@/-]{1,255}$/, 'the name of one branch, without a wildcard or refs/'],
};

const allowPrefix = (key: keyof PlaceSyntax, prefix: RegExp): RegExp =>
  new RegExp(`${exactSyntax[key][0].source}|^${prefix.source}\\*$`);

const wildcardSyntax: PlaceSyntax = {
  hosts: [allowPrefix('hosts', /[a-z\d-]*/), 'the name of a host group, or its start and a final *'],
  kubernetes: [allowPrefix('kubernetes', /[a-z\d./-]*/), 'NAMESPACE/NAME, or its start and a final *'],
  // Anyone can register an organization whose name starts like another.
  repository: [allowPrefix('repository', /([\w.-]+\/[\w./-]*)?/), 'a path such as acme/shop, acme/shop-* or acme/*'],
  branch: [allowPrefix('branch', /(?!refs\/)[\w.+@/-]*/), 'a branch without refs/, or its start and a final *'],
};

/** @throws {ConfigError} */
export function parsePlace(place: Setting, syntax: PlaceSyntax = exactSyntax): ServicePlace {
  const [kind, ...others] = kinds.filter((key) => place.get(key).optional !== undefined);
  place.allowKeys([...kinds, 'mount']);
  if (kind === undefined || others.length > 0) return place.fail(`must have exactly one of ${kinds.join(', ')}`);
  const [value, given] = [place.get(kind), place.get('mount').optional];
  if (kind === 'hosts') {
    given?.fail('cannot be combined with hosts');
    return { hosts: value.asText(...syntax.hosts) };
  }
  const mount =
    given === undefined ? {} : { mount: given.asText(pathPattern, `the path of an auth method: ${pathRule}`) };
  if (kind === 'kubernetes') return { kubernetes: value.asText(...syntax.kubernetes), ...mount };
  value.allowKeys(['repository', 'branch']);
  const repository = {
    repository: value.get('repository').asText(...syntax.repository),
    branch: value.get('branch').asText(...syntax.branch),
  };
  return kind === 'github' ? { github: repository, ...mount } : { gitlab: repository, ...mount };
}

/**
 * Parses the `runs_on` of an owner record. Each value except `mount` may end with `*`.
 *
 * @throws {LockstepError} `invalid-input`, naming the entry and its key.
 */
export function parseAllowedPlaces(entries: readonly unknown[]): readonly ServicePlace[] {
  const text = JSON.stringify(entries, (_key, value) => value ?? undefined);
  if (Buffer.byteLength(text) > ownerPlacesBytesMax)
    throw fieldError('runs_on', `must have at most ${ownerPlacesBytesMax} bytes as JSON`);
  try {
    const list = parseJsonSettings({ runs_on: JSON.parse(text) }).get('runs_on');
    return list.asOptionalList().map((entry) => parsePlace(entry, wildcardSyntax));
  } catch (error) {
    throw error instanceof ConfigError
      ? new LockstepError('invalid-input', error.message, { field: 'runs_on' })
      : error;
  }
}

/** Returns the path of the auth method at which a service logs in, such as `auth/jwt/`. */
export function getLoginMount(place: ServicePlace): string {
  if ('hosts' in place) return spiffeAuthMount;
  return `auth/${place.mount ?? ('kubernetes' in place ? 'kubernetes' : 'jwt')}/`;
}

/**
 * Reports whether a place lies within an entry of an owner record. Case matters, as it does in a login.
 *
 * @param loginMount - The current path of the place's auth method, such as `auth/jwt/`.
 */
export function isPlaceAllowed(allowed: readonly ServicePlace[], place: ServicePlace, loginMount: string): boolean {
  const values = listValues(place);
  const matches = (pattern: string, index: number): boolean =>
    pattern.endsWith('*') ? values[index]?.startsWith(pattern.slice(0, -1)) === true : values[index] === pattern;
  return allowed.some((entry) => getLoginMount(entry) === loginMount && listValues(entry).every(matches));
}

function listValues(place: ServicePlace): readonly string[] {
  if ('hosts' in place) return ['hosts', place.hosts];
  if ('kubernetes' in place) return ['kubernetes', place.kubernetes];
  const [kind, { repository, branch }] = 'github' in place ? ['github', place.github] : ['gitlab', place.gitlab];
  return [kind, repository, branch];
}
