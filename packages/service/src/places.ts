// Parses the place of a service and the places of an owner record, and compares them.
import { isDeepStrictEqual } from 'node:util';
import { ConfigError, parseJsonSettings, type Setting } from './delivery/setting.ts';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import type { ServicePlace, ServiceRepository } from '@lockstep/reports/service-reports';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { listJobEvents } from './job-events.ts';
import { ownerPlacesBytesMax } from './limits.ts';
import { namePattern, nameRule, pathPattern, pathRule, spiffeAuthMount } from './names.ts';

/** Maximum host groups of a service. Its transaction may rewrite the policy of each old and each new group. */
const groupsPerServiceMax = 8;
/** Maximum `events` of a place. GitHub has fewer. */
const eventsPerPlaceMax = 48;

const kinds = ['hosts', 'kubernetes', 'github', 'gitlab'] as const;
const jobConditions = ['branch', 'tag', 'environment'] as const;

/** The pattern of each value, with the words that complete "must be …". */
type PlaceSyntax = {
  readonly [Key in 'hosts' | 'kubernetes' | keyof ServiceRepository]: readonly [pattern: RegExp, rule: string];
};

const refPattern = /^(?!refs\/)(?=.{1,255}$)[\w.+@/-]*\*?$/;

const serviceSyntax: PlaceSyntax = {
  hosts: [namePattern, `the name of a host group: ${nameRule}`],
  kubernetes: [
    /^[a-z\d][a-z\d-]{0,62}\/[a-z\d][a-z\d.-]{0,252}$/,
    'a service account as NAMESPACE/NAME, without a wildcard',
  ],
  repository: [/^(?=.{1,255}$)[\w.-]+(\/[\w.-]+)+$/, 'a path such as acme/shop, without a wildcard'],
  branch: [refPattern, 'a branch without refs/, or its start and a final *'],
  tag: [refPattern, 'a tag without refs/, or its start and a final *'],
  environment: [/^(?! )[\w ./-]{1,255}(?<! )$/, 'the name of one environment, without a wildcard'],
  events: [/^[a-z][a-z\d_]{0,63}$/, 'the name of an event, such as push'],
};

const allowPrefix = (key: keyof PlaceSyntax, prefix: RegExp): RegExp =>
  new RegExp(`${serviceSyntax[key][0].source}|^${prefix.source}\\*$`);

const recordSyntax: PlaceSyntax = {
  ...serviceSyntax,
  hosts: [allowPrefix('hosts', /[a-z\d-]*/), 'the name of a host group, or its start and a final *'],
  kubernetes: [allowPrefix('kubernetes', /[a-z\d./-]*/), 'NAMESPACE/NAME, or its start and a final *'],
  // Anyone can register an organization whose name starts like another.
  repository: [allowPrefix('repository', /([\w.-]+\/[\w./-]*)?/), 'a path such as acme/shop, acme/shop-* or acme/*'],
  environment: [allowPrefix('environment', /[\w ./-]*/), 'an environment, or its start and a final *'],
  events: [allowPrefix('events', /[a-z\d_]*/), 'an event, or its start and a final *'],
};

/** @throws {ConfigError} */
export function parsePlace(place: Setting, syntax: PlaceSyntax = serviceSyntax): ServicePlace {
  const [kind, ...others] = kinds.filter((key) => place.get(key).optional !== undefined);
  place.allowKeys([...kinds, 'mount']);
  if (kind === undefined || others.length > 0) return place.fail(`must have exactly one of ${kinds.join(', ')}`);
  const value = place.get(kind);
  const given = place.get('mount').optional;
  if (kind === 'hosts') {
    given?.fail('cannot be combined with hosts');
    const groups = value.asList().map((group) => group.asText(...syntax.hosts));
    // `lockstep plan` compares an owner record as it is written.
    if (syntax === recordSyntax && !value.isText) return { hosts: groups };
    const [first = '', ...rest] = [...new Set(groups)].sort();
    if (rest.length >= groupsPerServiceMax) value.fail(`must have at most ${groupsPerServiceMax} groups`);
    return { hosts: rest.length === 0 ? first : [first, ...rest] };
  }
  const mount =
    given === undefined ? {} : { mount: given.asText(pathPattern, `the path of an auth method: ${pathRule}`) };
  if (kind === 'kubernetes') return { kubernetes: value.asText(...syntax.kubernetes), ...mount };
  value.allowKeys(['repository', ...jobConditions, 'events']);
  const conditions = jobConditions.filter((key) => value.get(key).optional !== undefined);
  if (conditions.length === 0) value.fail('needs branch, tag or environment');
  if (conditions.includes('branch')) value.get('tag').optional?.fail('cannot be combined with branch');
  const events = value.get('events').optional;
  const repository = {
    repository: value.get('repository').asText(...syntax.repository),
    ...Object.fromEntries(conditions.map((key) => [key, value.get(key).asText(...syntax[key])])),
    ...(events && { events: parseEvents(events, syntax) }),
  };
  return kind === 'github' ? { github: repository, ...mount } : { gitlab: repository, ...mount };
}

function parseEvents(value: Setting, syntax: PlaceSyntax): string | readonly string[] {
  const events = value.asList().map((event) => event.asText(...syntax.events));
  if (events.length > eventsPerPlaceMax) value.fail(`must have at most ${eventsPerPlaceMax} events`);
  if (syntax !== recordSyntax) return [...new Set(events)].sort();
  // `lockstep plan` compares an owner record as it is written.
  return value.isText ? value.asText() : events;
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
    return list.asOptionalList().map((entry) => parsePlace(entry, recordSyntax));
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
 * Reports whether a place lies within an entry of an owner record: it has each of the entry's conditions, and none is
 * wider. Each host group and each event may lie within another entry. Case matters, as it does in a login.
 *
 * @param loginMount - The current path of the place's auth method, such as `auth/jwt/`.
 */
export function isPlaceAllowed(allowed: readonly ServicePlace[], place: ServicePlace, loginMount: string): boolean {
  const entries = allowed.filter((entry) => getLoginMount(entry) === loginMount);
  // A prefix has no `*`, so the same test finds whether one pattern includes another.
  const includes = (pattern: string, value: string | undefined): boolean =>
    pattern.endsWith('*') ? value?.startsWith(pattern.slice(0, -1)) === true : value === pattern;
  return listConditions(place).every((own) => {
    const matching = entries.filter((entry) =>
      listConditions(entry).some((one) => Object.entries(one).every(([key, pattern]) => includes(pattern, own[key]))),
    );
    const events = [...new Set(matching.flatMap(listJobEvents))];
    return matching.length > 0 && listJobEvents(place).every((event) => events.some((one) => includes(one, event)));
  });
}

/** Returns a place's alternatives, without its events. A login must meet all conditions of one. */
function listConditions(place: ServicePlace): readonly { readonly [key: string]: string }[] {
  if ('hosts' in place) return listPlaceGroups(place).map((hosts) => ({ hosts }));
  if ('kubernetes' in place) return [{ kubernetes: place.kubernetes }];
  const { events: _, ...job } = 'github' in place ? place.github : place.gitlab;
  return [{ system: 'github' in place ? 'github' : 'gitlab', ...job }];
}

/** Reports whether `place` equals `part`, apart from further host groups or events. */
export function includesPlace(place: ServicePlace, part: ServicePlace): boolean {
  const alternatives = listConditions(place);
  return (
    getLoginMount(place) === getLoginMount(part) &&
    listConditions(part).every((own) => alternatives.some((other) => isDeepStrictEqual(own, other))) &&
    listJobEvents(part).every((event) => listJobEvents(place).includes(event))
  );
}
