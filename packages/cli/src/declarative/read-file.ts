import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { isMap, isScalar, type Node } from 'yaml';
import { isObject } from '../api.ts';
import { localFailure } from '../failure.ts';
import { strictYaml } from './strict-yaml.ts';
import { type References, valuesOf } from './values.ts';

/** A resource declared in a cluster file, with its API path and desired fields. */
export interface Declared {
  readonly path: string;
  readonly data: JsonObject;
  /** Selects the handler that reads, compares and writes the resource. */
  readonly kind: 'mount' | 'policy' | 'object' | 'authority' | 'identity' | 'audit' | 'secret';
  /** Fields whose values are generated or come from a file or environment variable. Their values are never printed. */
  readonly hidden: ReadonlySet<string>;
  /** Source location for error messages, such as `cluster.yaml:12`. */
  readonly place: string;
}

/** The sections of a cluster file, each with a description for error messages. */
export const sections = {
  mounts: 'engines by their paths: `secret: { type: kv-v2 }`',
  auth: 'login methods by their paths: `kubernetes: { type: kubernetes }`',
  policies: 'policies by their names, as text',
  pki: 'CAs by mount path: `pki: { common_name: Example CA, issuer: pki-root }`',
  objects: 'anything else that is written and read at one path: roles, configurations, quotas',
  identity: 'entities and groups by their names: `groups/ops: { policies: [ops] }`',
  audit: 'audit devices by their paths: `file: { type: file, options: { file_path: … } }`',
  secrets: 'secrets by their paths; a value may be { env: NAME }, { file: PATH } or { generate: LENGTH }',
} as const;

type Section = keyof typeof sections;

/** Parses a cluster file into resources in dependency order. Throws with the line number if the content is invalid. */
export function readDeclared(file: string, environment: References['environment']): readonly Declared[] {
  const { document, placeOf } = strictYaml(file, readText(file));
  if (!isMap(document.contents)) throw localFailure(`${file} must have sections: ${Object.keys(sections).join(', ')}`);
  const found: { [S in Section]?: readonly Declared[] } = {};
  for (const { key, value } of document.contents.items) {
    const section = String(key);
    // This section lists the nodes. Only `lockstep server -f` reads it.
    if (section === 'cluster') continue;
    if (!isSection(section))
      throw localFailure(
        `${placeOf(key)}: there is no section "${section}"; there are ${Object.keys(sections).join(', ')}`,
      );
    if (!isMap(value)) throw localFailure(`${placeOf(key)}: ${section} must have ${sections[section]}`);
    found[section] = value.items.map((item) =>
      declared(section, {
        name: nameOf(item.key, placeOf(item.key)),
        given: (item.value as Node | null)?.toJS(document),
        place: placeOf(item.key),
        references: { environment, readText: (path) => readText(resolve(dirname(file), path)) },
      }),
    );
  }
  return inOrder(found);
}

/** Removes redundant slashes, so that `--prune` can match the name with the server's. */
function nameOf(key: unknown, place: string): string {
  if (isScalar(key) && typeof key.value === 'symbol')
    throw localFailure(`${place}: << merges fields, not whole sections`);
  return String(key)
    .split('/')
    .filter((segment) => segment !== '')
    .join('/');
}

function isSection(name: string): name is Section {
  return Object.hasOwn(sections, name);
}

/**
 * Orders resources for creation. Configurations precede CAs, whose certificates embed the configured URLs. Roles follow
 * CAs.
 */
function inOrder(found: { readonly [S in Section]?: readonly Declared[] }): readonly Declared[] {
  const objects = found.objects ?? [];
  const isConfiguration = ({ path }: Declared): boolean => path.includes('/config/');
  return [
    ...(found.mounts ?? []),
    ...(found.auth ?? []),
    ...(found.policies ?? []),
    ...objects.filter(isConfiguration),
    ...parentsFirst(found.pki ?? []),
    ...objects.filter((one) => !isConfiguration(one)),
    ...(found.identity ?? []).toSorted((a, b) => a.path.localeCompare(b.path)),
    ...(found.audit ?? []),
    ...(found.secrets ?? []),
  ];
}

/** Sorts CAs so that each follows its issuer. Throws on a cycle. */
function parentsFirst(authorities: readonly Declared[]): readonly Declared[] {
  const ordered: Declared[] = [];
  const waits = ({ data }: Declared, among: readonly Declared[]): boolean =>
    among.some(({ path }) => path === data['issuer']);
  for (let left = authorities; left.length > 0; ) {
    const next = left.filter((one) => !waits(one, left));
    const [first] = left;
    if (next.length === 0) throw localFailure(`${first?.place}: ${first?.path} has a circular issuer chain`);
    ordered.push(...next);
    left = left.filter((one) => !next.includes(one));
  }
  return ordered;
}

interface Item {
  readonly name: string;
  readonly given: unknown;
  readonly place: string;
  readonly references: References;
}

function declared(section: Section, { name, given, place, references }: Item): Declared {
  const hidden = new Set<string>();
  if (section === 'policies') {
    if (typeof given !== 'string') throw localFailure(`${place}: policy ${name} must be text`);
    return { kind: 'policy', path: `sys/policies/acl/${name}`, data: { policy: given }, hidden, place };
  }
  if (!isObject(given)) throw localFailure(`${place}: ${name} must have fields`);
  if (section === 'secrets' || section === 'objects') {
    const values = valuesOf(given, { place, references, isSecret: section === 'secrets' });
    return { kind: section === 'secrets' ? 'secret' : 'object', path: name, ...values, place };
  }
  if (section === 'pki') {
    if (typeof given['common_name'] !== 'string') throw localFailure(`${place}: ${name} must have a common_name`);
    return { kind: 'authority', path: name, data: given, hidden, place };
  }
  if (section === 'identity') {
    const [, kind, rest] = /^(entities|groups)\/(.+)$/.exec(name) ?? [];
    if (kind === undefined) throw localFailure(`${place}: ${name} must be entities/NAME or groups/NAME`);
    const path = `identity/${kind === 'groups' ? 'group' : 'entity'}/name/${rest}`;
    return { kind: 'identity', path, data: given, hidden, place };
  }
  if (typeof given['type'] !== 'string') throw localFailure(`${place}: ${name} must have a type`);
  return { kind: section === 'audit' ? 'audit' : 'mount', path: `sys/${section}/${name}`, data: given, hidden, place };
}

export function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    throw localFailure(`cannot read ${file}: ${cause instanceof Error ? cause.message : String(cause)}`);
  }
}
