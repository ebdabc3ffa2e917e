// Parses the entries of `services`, and locates the errors in them.
import type { JsonObject } from '@lockstep/client/client';
import { getServicePath } from '@lockstep/service/names';
import { type ParsedService, parseDefinition } from '@lockstep/service/parse-definition';
import { ServiceError } from '@lockstep/service/service-error';
import { isMap, isNode, isSeq } from 'yaml';
import { createLocalError } from '../../../program/failure.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import type { ParsedYamlFile } from '../strict-yaml.ts';

/** A service's resource. Its `data` is the canonical definition, and `fieldPlaces` has nested keys such as `env.DB`. */
export type DeclaredService = DeclaredResource & { readonly service: ParsedService };

export function isDeclaredService(resource: DeclaredResource | undefined): resource is DeclaredService {
  return resource?.service !== undefined;
}

/** Throws with the line of the key if the definition is invalid. */
export function parseDeclaredService(
  file: ParsedYamlFile,
  { name, place, value }: { readonly name: string; readonly place: string; readonly value: unknown },
): DeclaredService {
  const fieldPlaces = new Map(listKeyPlaces(file, value, ''));
  try {
    const service = parseDefinition(name, isNode(value) ? value.toJS(file.document) : undefined);
    // The members of a template's `sources` have no JSON type in the contract.
    const data: JsonObject = JSON.parse(JSON.stringify(service.definition));
    return { kind: 'service', path: getServicePath(name), data, service, hidden: new Set(), place, fieldPlaces };
  } catch (error) {
    if (!(error instanceof ServiceError)) throw error;
    throw createLocalError(`${findKeyPlace({ place, fieldPlaces }, error.field)}: ${error.message}`);
  }
}

function listKeyPlaces(file: ParsedYamlFile, node: unknown, prefix: string): readonly (readonly [string, string])[] {
  if (isSeq(node)) return node.items.map((item, index) => [`${prefix}${index}`, file.placeOf(item)]);
  return (isMap(node) ? node.items : []).flatMap(({ key, value }) => [
    [`${prefix}${String(key)}`, file.placeOf(key)] as const,
    ...listKeyPlaces(file, value, `${prefix}${String(key)}.`),
  ]);
}

/** Returns the source location of a key such as `env.DB`, or of the nearest enclosing key that the file has. */
export function findKeyPlace(resource: Pick<DeclaredResource, 'place' | 'fieldPlaces'>, key = ''): string {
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
