import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { isMap, isScalar, type Node } from 'yaml';
import { isObject } from '../api.ts';
import { type CliError, createLocalError } from '../failure.ts';
import { parseStrictYaml } from './strict-yaml.ts';
import { type EnvAndFileReferenceSources, resolveFieldValues } from './values.ts';

/** A resource declared in a cluster file, with its API path and desired fields. */
export interface DeclaredResource {
  readonly path: string;
  readonly data: JsonObject;
  /** Selects the handler that reads, compares and writes the resource. */
  readonly kind: 'mount' | 'policy' | 'object' | 'authority' | 'identity' | 'audit' | 'secret';
  /** Fields whose values are generated or come from a file or environment variable. Their values are never printed. */
  readonly hidden: ReadonlySet<string>;
  /** Errors by field, for references to a missing environment variable or file. */
  readonly unresolved?: ReadonlyMap<string, CliError>;
  /** The fields listed in `ignore_changes`, which keep their values once the resource exists. */
  readonly ignored?: readonly string[];
  /** Source location for error messages, such as `cluster.yaml:12`. */
  readonly place: string;
}

/** The sections of a cluster file, each with a description for error messages. */
export const clusterFileSections = {
  mounts: 'engines by their paths: `secret: { type: kv-v2 }`',
  auth: 'login methods by their paths: `kubernetes: { type: kubernetes }`',
  policies: 'policies by their names, as text',
  pki: 'CAs by mount path: `pki: { common_name: Example CA, issuer: pki-root }`',
  objects: 'anything else that is written and read at one path: roles, configurations, quotas',
  identity: 'entities and groups by their names: `groups/ops: { policies: [ops] }`',
  audit: 'audit devices by their paths: `file: { type: file, options: { file_path: … } }`',
  secrets: 'secrets by their paths; a value may be { env: NAME }, { file: PATH } or { generate: LENGTH }',
} as const;

type Section = keyof typeof clusterFileSections;

/** Parses a cluster file into resources in dependency order. Throws with the line number if the content is invalid. */
export function readClusterFile(
  file: string,
  environment: EnvAndFileReferenceSources['environment'],
): readonly DeclaredResource[] {
  const resources = readClusterFileForPlan(file, environment);
  const [error] = resources.flatMap(({ unresolved }) => [...(unresolved?.values() ?? [])]);
  if (error !== undefined) throw error;
  return resources;
}

/** Like {@link readClusterFile}, but tolerates references to missing variables and files. Do not apply the result. */
export function readClusterFileForPlan(
  file: string,
  environment: EnvAndFileReferenceSources['environment'],
): readonly DeclaredResource[] {
  const { document, placeOf } = parseStrictYaml(file, readTextFile(file));
  if (!isMap(document.contents))
    throw createLocalError(`${file} must have sections: ${Object.keys(clusterFileSections).join(', ')}`);
  const bySection: { [S in Section]?: readonly DeclaredResource[] } = {};
  for (const { key, value } of document.contents.items) {
    const section = String(key);
    // The `cluster` section lists nodes rather than resources. Only `lockstep server -f` reads it.
    if (section === 'cluster') continue;
    if (!isSection(section))
      throw createLocalError(
        `${placeOf(key)}: there is no section "${section}"; there are ${Object.keys(clusterFileSections).join(', ')}`,
      );
    if (!isMap(value)) throw createLocalError(`${placeOf(key)}: ${section} must have ${clusterFileSections[section]}`);
    bySection[section] = value.items.map((item) =>
      parseResource(section, {
        name: normalizeName(item.key, placeOf(item.key)),
        given: (item.value as Node | null)?.toJS(document),
        place: placeOf(item.key),
        references: { environment, readText: (path) => readTextFile(resolve(dirname(file), path)) },
      }),
    );
  }
  return sortByDependency(bySection);
}

/** Removes redundant slashes from a resource name, so that `--prune` recognizes it in the server's listings. */
function normalizeName(key: unknown, place: string): string {
  if (isScalar(key) && typeof key.value === 'symbol')
    throw createLocalError(`${place}: << merges fields, not whole sections`);
  return String(key)
    .split('/')
    .filter((segment) => segment !== '')
    .join('/');
}

function isSection(name: string): name is Section {
  return Object.hasOwn(clusterFileSections, name);
}

/**
 * Sorts resources into creation order: configurations, then CAs, then roles. Configurations come first because CA
 * certificates embed the configured URLs.
 */
function sortByDependency(
  bySection: { readonly [S in Section]?: readonly DeclaredResource[] },
): readonly DeclaredResource[] {
  const objects = bySection.objects ?? [];
  const isConfiguration = ({ path }: DeclaredResource): boolean => path.includes('/config/');
  return [
    ...(bySection.mounts ?? []),
    ...(bySection.auth ?? []),
    ...(bySection.policies ?? []),
    ...objects.filter(isConfiguration),
    ...sortIssuersFirst(bySection.pki ?? []),
    ...objects.filter((item) => !isConfiguration(item)),
    ...(bySection.identity ?? []).toSorted((a, b) => a.path.localeCompare(b.path)),
    ...(bySection.audit ?? []),
    ...(bySection.secrets ?? []),
  ];
}

/** Sorts CAs so that each follows its issuer. Throws on a cycle. */
function sortIssuersFirst(authorities: readonly DeclaredResource[]): readonly DeclaredResource[] {
  const ordered: DeclaredResource[] = [];
  const hasPendingIssuer = ({ data }: DeclaredResource, among: readonly DeclaredResource[]): boolean =>
    among.some(({ path }) => path === data['issuer']);
  for (let left = authorities; left.length > 0; ) {
    const next = left.filter((item) => !hasPendingIssuer(item, left));
    const [first] = left;
    if (next.length === 0) throw createLocalError(`${first?.place}: ${first?.path} has a circular issuer chain`);
    ordered.push(...next);
    left = left.filter((item) => !next.includes(item));
  }
  return ordered;
}

interface Item {
  readonly name: string;
  readonly given: unknown;
  readonly place: string;
  readonly references: EnvAndFileReferenceSources;
}

function parseResource(section: Section, item: Item): DeclaredResource {
  if (section === 'secrets' || !isObject(item.given)) return parseResourceFields(section, item);
  const { ignore_changes: ignored = [], ...given } = item.given;
  if (!Array.isArray(ignored) || !ignored.every((field) => typeof field === 'string'))
    throw createLocalError(`${item.place}: ignore_changes must be a list of field names`);
  return { ...parseResourceFields(section, { ...item, given }), ignored };
}

function parseResourceFields(section: Section, { name, given: input, place, references }: Item): DeclaredResource {
  const hidden = new Set<string>();
  if (section === 'policies') {
    if (typeof input !== 'string') throw createLocalError(`${place}: policy ${name} must be text`);
    return { kind: 'policy', path: `sys/policies/acl/${name}`, data: { policy: input }, hidden, place };
  }
  if (!isObject(input)) throw createLocalError(`${place}: ${name} must have fields`);
  if (section === 'secrets' || section === 'objects') {
    const values = resolveFieldValues(input, { place, references, isSecret: section === 'secrets' });
    return { kind: section === 'secrets' ? 'secret' : 'object', path: name, ...values, place };
  }
  if (section === 'pki') {
    if (typeof input['common_name'] !== 'string') throw createLocalError(`${place}: ${name} must have a common_name`);
    return { kind: 'authority', path: name, data: input, hidden, place };
  }
  if (section === 'identity') {
    const [, kind, rest] = /^(entities|groups)\/(.+)$/.exec(name) ?? [];
    if (kind === undefined) throw createLocalError(`${place}: ${name} must be entities/NAME or groups/NAME`);
    const path = `identity/${kind === 'groups' ? 'group' : 'entity'}/name/${rest}`;
    return { kind: 'identity', path, data: input, hidden, place };
  }
  if (typeof input['type'] !== 'string') throw createLocalError(`${place}: ${name} must have a type`);
  return { kind: section === 'audit' ? 'audit' : 'mount', path: `sys/${section}/${name}`, data: input, hidden, place };
}

export function readTextFile(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw createLocalError(`cannot read ${file}: ${cause instanceof Error ? cause.message : String(cause)}`);
  }
}
