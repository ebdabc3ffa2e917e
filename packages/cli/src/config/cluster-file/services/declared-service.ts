// Parses the entries of `services`, and locates the errors in them.
import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { getServicePath } from '@lockstep/service/names';
import { type ParsedService, parseDefinition } from '@lockstep/service/parse-definition';
import { getServiceDefaults } from '@lockstep/service/service-defaults';
import { ServiceError } from '@lockstep/service/service-error';
import { getTeamGroupName } from '@lockstep/service/team-names';
import { isMap, isNode, isSeq } from 'yaml';
import { createLocalError } from '../../../program/failure.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import type { ParsedYamlFile } from '../strict-yaml.ts';
import {
  dependsOnEnvironment,
  expandEnvironment,
  hasEnvironmentVariable,
  parseOverrides,
  replaceEnvironmentVariable,
} from './expand-environment.ts';

/** A service's resource. Its `data` is the canonical definition, and `fieldPlaces` has nested keys such as `env.DB`. */
export type DeclaredService = DeclaredResource & { readonly service: ParsedService };

export function isDeclaredService(resource: DeclaredResource | undefined): resource is DeclaredService {
  return resource?.service !== undefined;
}

/** An entry of `services`, with its YAML node. */
export interface ServiceEntry {
  readonly name: string;
  readonly place: string;
  readonly value: unknown;
}

/** Matches a name that may belong to a team's environment, and captures the two. */
const teamServicePattern = /^([a-z\d]+)-([a-z\d]+|\$ENV|\$\{ENV\})(?:-|$)/;
const defaultedKeys = ['owner', 'runs_on'];

/** Returns the services of a file's own namespace that have `$ENV` in their names. */
export function listServiceTemplates(file: ParsedYamlFile): readonly ServiceEntry[] {
  const services = file.document.get('services', true);
  return (isMap(services) ? services.items : [])
    .map(({ key, value }) => ({ name: String(key), place: file.placeOf(key), value }))
    .filter(({ name }) => hasEnvironmentVariable(name));
}

/**
 * Throws with the line of the key if the definition is invalid, also in another environment that it names.
 * A team's service has the defaults of a new team, until `resolveTeamServices` has read the team's record.
 *
 * @param environment - The value of `$ENV`.
 */
export function parseDeclaredService(
  file: ParsedYamlFile,
  { name, place, value }: ServiceEntry,
  environment: string | undefined,
): DeclaredService {
  const location = { place, fieldPlaces: new Map(listKeyPlaces(file, value, '')) };
  const input: unknown = isNode(value) ? value.toJS(file.document) : undefined;
  const entry = input ?? {};
  if (!isJsonObject(entry)) return buildService(name, input, location);
  const [, team, named = ''] = teamServicePattern.exec(name) ?? [];
  const isTemplate = hasEnvironmentVariable(named);
  if (!isTemplate && (hasEnvironmentVariable(name) || dependsOnEnvironment(entry)))
    throw createLocalError(
      `${place}: a service that uses $ENV or environments must be named TEAM-$ENV or TEAM-$ENV-NAME`,
      'Each environment then has a service of its own, as in shop-$ENV-orders.',
    );
  if (team === undefined) return buildService(name, entry, location);
  const overrides = withKeyPlace(location, () => parseOverrides(name, entry));
  const overridden = [...overrides.keys()];
  const build = (selected: string): DeclaredService => {
    const definition = expandEnvironment(entry, selected, overrides.get(selected));
    const defaulted = defaultedKeys.filter((key) => (definition[key] ?? null) === null);
    const service = replaceEnvironmentVariable(name, selected);
    const defaults = getServiceDefaults(service, getTeamGroupName(team, selected), undefined);
    const declared = buildService(service, fillKeys(definition, defaulted, defaults), {
      place,
      fieldPlaces: selectKeyPlaces(location.fieldPlaces, selected),
    });
    if (!isTemplate && defaulted.length === 0) return declared;
    return { ...declared, team: { name: team, environment: selected, isTemplate, defaulted, overridden } };
  };
  if (!isTemplate) return build(named);
  if (environment === undefined)
    throw createLocalError(
      `${place}: the service has $ENV in its name, so it needs an environment`,
      'Name one, as in: lockstep apply --env dev',
    );
  for (const other of overridden) build(other);
  return build(environment);
}

/** Returns the service with other values for the keys that its file omits. Throws if `defaults` lacks one. */
export function replaceDefaults(declared: DeclaredService, defaults: JsonObject): DeclaredService {
  const { service, data, team } = declared;
  return { ...declared, ...buildService(service.name, fillKeys(data, team?.defaulted ?? [], defaults), declared) };
}

function fillKeys(definition: JsonObject, keys: readonly string[], defaults: JsonObject): JsonObject {
  return { ...definition, ...Object.fromEntries(keys.map((key) => [key, defaults[key]])) };
}

type Location = Pick<DeclaredResource, 'place' | 'fieldPlaces'>;

function buildService(name: string, input: unknown, location: Location): DeclaredService {
  const service = withKeyPlace(location, () => parseDefinition(name, input));
  // The members of a template's `sources` have no JSON type in the contract.
  const data: JsonObject = JSON.parse(JSON.stringify(service.definition));
  return { ...location, kind: 'service', path: getServicePath(name), data, service, hidden: new Set() };
}

function withKeyPlace<T>(location: Location, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    throw createLocalError(`${findKeyPlace(location, error.field)}: ${error.message}`);
  }
}

/** Locates each key that an environment replaces at its replacement. */
function selectKeyPlaces(places: ReadonlyMap<string, string>, environment: string): ReadonlyMap<string, string> {
  const prefix = `environments.${environment}.`;
  const replaced = [...places].filter(([key]) => key.startsWith(prefix));
  return new Map([...places, ...replaced.map(([key, place]) => [key.slice(prefix.length), place] as const)]);
}

function listKeyPlaces(file: ParsedYamlFile, node: unknown, prefix: string): readonly (readonly [string, string])[] {
  if (isSeq(node)) return node.items.map((item, index) => [`${prefix}${index}`, file.placeOf(item)]);
  return (isMap(node) ? node.items : []).flatMap(({ key, value }) => [
    [`${prefix}${String(key)}`, file.placeOf(key)] as const,
    ...listKeyPlaces(file, value, `${prefix}${String(key)}.`),
  ]);
}

/** Returns the source location of a key such as `env.DB`, or of the nearest enclosing key that the file has. */
export function findKeyPlace(resource: Location, key = ''): string {
  if (key === '') return resource.place;
  return resource.fieldPlaces?.get(key) ?? findKeyPlace(resource, key.slice(0, Math.max(0, key.lastIndexOf('.'))));
}

/** Lists the PKI mounts, with a final slash, and the roles from which a service requests certificates. */
export function listNamedPkiRoles({ sources }: ParsedService): readonly { mount: string; rolePath: string }[] {
  return sources.flatMap(({ source, path }) => {
    const [, mount, role] = /^(.+\/)(?:issue|sign)\/([^/]+)$/.exec(path) ?? [];
    return source.kind === 'certificate' && mount !== undefined ? { mount, rolePath: `${mount}roles/${role}` } : [];
  });
}
