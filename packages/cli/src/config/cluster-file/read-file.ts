import { dirname, resolve } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { policyBytesMax } from '@lockstep/policy/limits';
import { isMap, isNode, isScalar } from 'yaml';
import { isJsonObject } from '@lockstep/contract/json';
import { createLocalError } from '../../program/failure.ts';
import { requireSizeWithin, requestBytesMax } from '../../program/limits.ts';
import {
  defaultQuotasPath,
  namespaceAccessFields,
  namespaceQuotaFields,
  unlimitedQuotas,
} from '../../api/namespace/namespaces.ts';
import { formatValue } from '../../program/output.ts';
import { parseNameReference } from './identity-names.ts';
import { parseExternalKeyConfig } from './kinds/external-keys.ts';
import { mfaEnforcementDefaults, mfaEnforcementFolder, mfaMethodDefaults, mfaMethodFolder } from './kinds/mfa.ts';
import { parsePlugin } from './kinds/plugins.ts';
import { parseDeclaredService } from './services/declared-service.ts';
import { requireNoDerivedDeclarations } from './services/derived-paths.ts';
import { requireRemovableUsers } from './invited-users.ts';
import { requireUniqueResources } from './unique-resources.ts';
import { type ParsedYamlFile, parseStrictYaml, readClusterFileText, requireWordsAsWritten } from './strict-yaml.ts';
import { type EnvAndFileReferenceSources, resolveFieldValues } from './values.ts';
import { decodeFieldValue, readTextFile } from '../../program/text-input.ts';
import type { DeclaredResource } from './declared-resource.ts';

/** The sections of a cluster file, each with a description for error messages. */
export const clusterFileSections = {
  plugins: 'plugins by type, name and version: `secret/ldap/v1.2.3: { sha256: … }`',
  mounts: 'engines by their paths: `secret: { type: kv-v2 }`',
  auth: 'login methods by their paths: `kubernetes: { type: kubernetes }`',
  policies: 'policies by their names, as text',
  external_keys:
    'HSMs and KMSs by their names: `hsm: { plugin: pkcs11, …, keys: { root: { label: root, grants: [pki] } } }`',
  pki: 'CAs by mount path: `pki: { common_name: Example CA, issuer: pki-root }`',
  objects: 'anything else that is written and read at one path: roles, configurations, quotas',
  identity: 'entities and groups by their names: `groups/ops: { policies: [ops] }`',
  mfa: 'login MFA methods and enforcements by their names: `methods/app: { issuer: Example }`',
  audit: 'audit devices by their paths: `file: { type: file, options: { file_path: … } }`',
  secrets: 'secrets by their paths; a value may be { env: NAME }, { file: PATH } or { generate: LENGTH }',
  services: 'services by their names: `orders: { owner: shop, runs_on: { hosts: web } }`',
  namespaces: 'child namespaces by their names: `shop: { quotas: { max_leases: 1000 }, mounts: … }`',
} as const;

type Section = keyof typeof clusterFileSections;
/** A section whose entries are single resources. */
type ResourceSection = Exclude<Section, 'namespaces'>;

/** The keys of a namespace that are not sections. */
const namespaceSettings = ['custom_metadata', 'quotas', 'access', 'prune'];
const sectionNames = Object.keys(clusterFileSections);

interface ClusterFile extends ParsedYamlFile {
  readonly references: EnvAndFileReferenceSources;
  /** The value of `$ENV` in services. */
  readonly teamEnvironment: string | undefined;
}

/** A key and its value in one of the files. */
interface Entry {
  readonly file: ClusterFile;
  readonly name: string;
  readonly place: string;
  readonly value: unknown;
}

/**
 * Parses and merges cluster files into resources in dependency order. Throws with the line number if the content is
 * invalid, or if a resource is declared twice.
 */
export function readClusterFile(
  files: string | readonly string[],
  environment: EnvAndFileReferenceSources['environment'],
): readonly DeclaredResource[] {
  const resources = readClusterFileForPlan(files, environment);
  const [error] = resources.flatMap(({ unresolved }) => [...(unresolved?.values() ?? [])]);
  if (error !== undefined) throw error;
  return resources;
}

/**
 * Like {@link readClusterFile}, but tolerates missing values of objects, whose write-only fields may need no write.
 * Check the plan with `requireResolvedValues`.
 */
export function readClusterFileForApply(
  files: readonly string[],
  environment: EnvAndFileReferenceSources['environment'],
  teamEnvironment?: string,
): readonly DeclaredResource[] {
  const resources = readClusterFileForPlan(files, environment, teamEnvironment);
  for (const { kind, unresolved = [] } of resources)
    for (const [, error] of unresolved) if (kind !== 'object') throw error;
  return resources;
}

/** Like {@link readClusterFile}, but tolerates references to missing variables and files. Do not apply the result. */
export function readClusterFileForPlan(
  files: string | readonly string[],
  environment: EnvAndFileReferenceSources['environment'],
  teamEnvironment?: string,
): readonly DeclaredResource[] {
  return parseClusterFiles(
    [files].flat().map((name) => ({
      name,
      text: readClusterFileText(name),
      references: {
        environment,
        readText: (path) => readTextFile(resolve(dirname(name), path), { decode: decodeFieldValue }),
      },
    })),
    teamEnvironment,
  );
}

/** Like {@link readClusterFileForPlan}, for the texts of the files. */
export function parseClusterFiles(
  files: readonly { readonly name: string; readonly text: string; readonly references: EnvAndFileReferenceSources }[],
  teamEnvironment?: string,
): readonly DeclaredResource[] {
  const entries = files.flatMap(({ name, text, references }) => {
    const yaml = parseStrictYaml(name, text);
    const sections = listEntries({ ...yaml, references, teamEnvironment }, yaml.document.contents);
    if (sections === undefined) throw createLocalError(`${name} must have sections: ${sectionNames.join(', ')}`);
    return sections;
  });
  // The `cluster` section lists nodes rather than resources.
  findSingleEntry(entries, 'cluster');
  const resources = parseSections(
    entries.filter(({ name }) => name !== 'cluster'),
    sectionNames,
  );
  for (const { data, path, place } of resources)
    requireSizeWithin(JSON.stringify(data), requestBytesMax, `${place}: ${path}`);
  requireUniqueResources(resources);
  requireNoDerivedDeclarations(resources);
  requireRemovableUsers(resources);
  return fillOmittedQuotas(resources);
}

/** Returns the entry with this name, if any. Throws if several files have one. */
function findSingleEntry(entries: readonly Entry[], name: string): Entry | undefined {
  const [first, second] = entries.filter((entry) => entry.name === name);
  if (second !== undefined) throw createLocalError(`${second.place}: ${name} is already declared at ${first?.place}`);
  return first;
}

/** Completes the file's default quotas, and uses them for the quotas that its top-level namespaces omit. */
function fillOmittedQuotas(resources: readonly DeclaredResource[]): readonly DeclaredResource[] {
  const defaults = resources.find(({ path, namespace }) => path === defaultQuotasPath && namespace === undefined);
  if (defaults === undefined) return resources;
  return resources.map((resource) =>
    resource === defaults || (resource.kind === 'quotas' && resource.namespace === undefined)
      ? { ...resource, data: { ...unlimitedQuotas, ...defaults.data, ...resource.data } }
      : resource,
  );
}

/** Parses the sections of one namespace. Its own resources precede its children, which may refer to them. */
function parseSections(sections: readonly Entry[], allowedKeys: readonly string[]): readonly DeclaredResource[] {
  const bySection: { [S in ResourceSection]?: readonly DeclaredResource[] } = {};
  let children: readonly Entry[] = [];
  for (const { file, name: section, place, value } of sections) {
    if (!isSection(section) || !allowedKeys.includes(section))
      throw createLocalError(`${place}: there is no section "${section}"; there are ${allowedKeys.join(', ')}`);
    const entries = listEntries(file, value, section === 'identity' || section === 'mfa');
    if (entries === undefined) throw createLocalError(`${place}: ${section} must have ${clusterFileSections[section]}`);
    if (section === 'namespaces') children = [...children, ...entries];
    else
      bySection[section] = [...(bySection[section] ?? []), ...entries.flatMap((entry) => parseEntry(section, entry))];
  }
  const namespaces = [...Map.groupBy(children, ({ name }) => name)];
  return [...sortByDependency(bySection), ...namespaces.flatMap(([name, entries]) => parseNamespace(name, entries))];
}

function parseEntry(section: ResourceSection, entry: Entry): DeclaredResource | readonly DeclaredResource[] {
  const { file, name, place, value } = entry;
  if (section === 'external_keys') return parseExternalKeyConfig(name, getValue(entry), { place, ...file });
  if (section === 'services') return parseDeclaredService(file, entry, file.teamEnvironment);
  if (section === 'secrets') requireWordsAsWritten(file, value);
  const fields = isMap(value) ? value.items : [];
  return {
    ...parseResource(section, { name, given: getValue(entry), place, references: file.references }),
    fieldPlaces: new Map(fields.map(({ key }) => [String(key), file.placeOf(key)])),
  };
}

function getValue({ file, value }: Entry): unknown {
  return isNode(value) ? value.toJS(file.document) : undefined;
}

/**
 * Returns the entries of a YAML map, or undefined for any other value.
 *
 * @param hasFreeNames - Whether the keys end with names in which every slash counts, such as `groups//sales`.
 */
function listEntries(file: ClusterFile, node: unknown, hasFreeNames = false): readonly Entry[] | undefined {
  if (!isMap(node)) return undefined;
  return node.items.map(({ key, value }) => {
    const place = file.placeOf(key);
    if (isScalar(key) && typeof key.value === 'symbol')
      throw createLocalError(`${place}: << merges fields, not whole sections`);
    return { file, name: hasFreeNames ? String(key) : normalizeName(String(key)), place, value };
  });
}

/** Parses a namespace, its limits and its contents. Several files may add to it, but only one may have each setting. */
function parseNamespace(name: string, entries: readonly Entry[]): readonly DeclaredResource[] {
  const place = entries[0]?.place ?? '';
  if (!/^[^/]+$/.test(name) || name === '.' || name === '..')
    throw createLocalError(`${place}: "${name}" must be one name; declare a child under its parent's namespaces`);
  const keys = entries.flatMap((entry) => {
    const found = listEntries(entry.file, entry.value);
    if (found === undefined)
      throw createLocalError(`${entry.place}: namespace ${name} must be a map; {} declares an empty one`);
    return found;
  });
  const readSetting = (key: string): { readonly value: unknown; readonly at: string } => {
    const entry = findSingleEntry(keys, key);
    return { value: entry && getValue(entry), at: entry?.place ?? place };
  };
  const { value: prunes, at: prunePlace } = readSetting('prune');
  const { value: metadata = {}, at: metadataPlace } = readSetting('custom_metadata');
  if (prunes !== undefined && typeof prunes !== 'boolean')
    throw createLocalError(`${prunePlace}: prune must be true or false`);
  if (!isJsonObject(metadata) || Object.values(metadata).some((item) => typeof item !== 'string'))
    throw createLocalError(`${metadataPlace}: custom_metadata must map keys to text; quote numbers`);
  const hidden = new Set<string>();
  const parseLimits = (kind: 'quotas' | 'access', folder: string, fields: readonly string[]): DeclaredResource[] => {
    const { value: data, at } = readSetting(kind);
    if (data === undefined) return [];
    if (!isJsonObject(data) || Object.keys(data).some((field) => !fields.includes(field)))
      throw createLocalError(`${at}: ${kind} must be a map with the fields ${fields.join(', ')}`);
    return [{ kind, path: `${folder}/${name}`, data, hidden, place: at }];
  };
  const contents = parseSections(
    keys.filter((entry) => !namespaceSettings.includes(entry.name)),
    [...namespaceSettings, ...sectionNames.filter((section) => section !== 'audit' && section !== 'plugins')],
  );
  return [
    { kind: 'namespace', path: `sys/namespaces/${name}`, data: { custom_metadata: metadata }, prunes, hidden, place },
    ...parseLimits('quotas', 'sys/quotas/namespace', namespaceQuotaFields),
    ...parseLimits('access', 'sys/config/namespace-access', namespaceAccessFields),
    ...contents.map((resource) => ({ ...resource, namespace: `${name}/${resource.namespace ?? ''}` })),
  ];
}

/** Removes redundant slashes from a resource name, so that `--prune` recognizes it in the server's listings. */
function normalizeName(key: string): string {
  return key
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
  bySection: { readonly [S in ResourceSection]?: readonly DeclaredResource[] },
): readonly DeclaredResource[] {
  // A PKI mount's ACME configuration and URL templates need its cluster path, and an identity token role needs its key.
  const isRequired = ({ path }: DeclaredResource): boolean => /\/config\/cluster$|^identity\/oidc\/key\//.test(path);
  const objects = (bySection.objects ?? []).toSorted((a, b) => Number(isRequired(b)) - Number(isRequired(a)));
  const identities = (bySection.identity ?? []).toSorted((a, b) => a.path.localeCompare(b.path));
  const paths = new Set(objects.map(({ path }) => path));
  const isConfiguration = ({ path }: DeclaredResource): boolean => path.includes('/config/');
  // A mount's `config` may need a parent's delegation, and its roles may need the `config`.
  // That of an object, such as a transit key, follows the object.
  // A public certificate needs its role, which needs its account.
  const rank = ({ path, data }: DeclaredResource): number => {
    if ('names' in data && path.includes('/certificates/')) return 3;
    if (path.includes('/delegations/')) return 0;
    if ('directory_url' in data) return 1;
    return path.endsWith('/config') && !paths.has(path.slice(0, -'/config'.length)) ? 1 : 2;
  };
  // Rotation is enabled last, because it needs the CAs and delegations, and checks the roles and URLs.
  // A database connection may also be named `rotation`.
  const rotations = objects.filter(({ path, data }) => path.endsWith('/config/rotation') && !('plugin_name' in data));
  // A mount with a parent, such as a trust domain, follows them, because the parent may obtain its first CA from its
  // rotation.
  const children = objects.flatMap(({ path, data }) =>
    path.endsWith('/config') && getParentMount(data) !== undefined ? [path.slice(0, -'config'.length)] : [],
  );
  const isInChild = ({ path }: DeclaredResource): boolean => children.some((mount) => path.startsWith(mount));
  // An assignment names groups and entities. A client needs its assignments, and a provider its scopes.
  const oidcProvider = ['assignment', 'scope', 'client', 'provider'].flatMap((kind) =>
    objects.filter((item) => item.path.startsWith(`identity/oidc/${kind}/`) && !isConfiguration(item)),
  );
  // An owner record or an access rule needs its groups, and an enrollment rule its role.
  const owners = objects.filter(({ path }) => /^sys\/(?:service-owners|access-rules|enrollment-rules)\//.test(path));
  const placedLater = new Set([...oidcProvider, ...owners]);
  const others = objects
    .filter((item) => !isConfiguration(item) && !placedLater.has(item))
    .toSorted((a, b) => rank(a) - rank(b));
  return [
    ...(bySection.plugins ?? []),
    ...(bySection.mounts ?? []),
    ...(bySection.auth ?? []),
    ...(bySection.policies ?? []),
    ...(bySection.external_keys ?? []),
    ...objects.filter((item) => isConfiguration(item) && !rotations.includes(item)),
    ...sortTopologically(bySection.pki ?? [], ({ issuer }) => [issuer], 'issuer chain'),
    ...others.filter((item) => !isInChild(item)),
    ...sortTopologically(rotations, (data) => [`${getParentMount(data)}/config/rotation`], 'parent'),
    ...others.filter(isInChild),
    ...sortTopologically(identities, listMemberGroupPaths, 'membership'),
    ...owners,
    ...oidcProvider,
    ...['mfa-method', 'mfa-enforcement'].flatMap((kind) => (bySection.mfa ?? []).filter((item) => item.kind === kind)),
    ...(bySection.audit ?? []),
    ...(bySection.secrets ?? []),
    ...(bySection.services ?? []),
  ];
}

/** Sorts resources so that each follows those whose paths `listDependencies` returns for it. Throws on a cycle. */
function sortTopologically(
  resources: readonly DeclaredResource[],
  listDependencies: (data: JsonObject) => readonly unknown[],
  relation: string,
): readonly DeclaredResource[] {
  const ordered: DeclaredResource[] = [];
  for (let left = resources; left.length > 0;) {
    const paths = new Set<unknown>(left.map(({ path }) => path));
    const { ready = [], waiting = [] } = Object.groupBy(left, ({ data }) =>
      listDependencies(data).some((dependency) => paths.has(dependency)) ? 'waiting' : 'ready',
    );
    const [first] = left;
    if (ready.length === 0) throw createLocalError(`${first?.place}: ${first?.path} has a circular ${relation}`);
    for (const resource of ready) ordered.push(resource);
    left = waiting;
  }
  return ordered;
}

function getParentMount({ parent }: JsonObject): string | undefined {
  return typeof parent === 'string' && parent !== 'self' ? parent.replace(/(?<!\/)\/+$/, '') : undefined;
}

function listMemberGroupPaths({ member_groups: names = [] }: JsonObject): readonly string[] {
  return [names]
    .flat()
    .map((reference) => parseNameReference(formatValue(reference)))
    .flatMap(({ levelsUp, name }) => (levelsUp === 0 ? `identity/group/name/${name}` : []));
}

interface Item {
  readonly name: string;
  readonly given: unknown;
  readonly place: string;
  readonly references: EnvAndFileReferenceSources;
}

function parseResource(section: ResourceSection, item: Item): DeclaredResource {
  if (section === 'secrets' || !isJsonObject(item.given)) return parseResourceFields(section, item);
  // A field without a value has its default, like an omitted one. The server would read `null` as false or empty.
  const declared = Object.entries(item.given).filter(([, value]) => value !== null);
  const { ignore_changes: ignored = [], ...given } = Object.fromEntries(declared);
  if (!Array.isArray(ignored) || !ignored.every((field) => typeof field === 'string'))
    throw createLocalError(`${item.place}: ignore_changes must be a list of field names`);
  return { ...parseResourceFields(section, { ...item, given }), ignored };
}

function parseResourceFields(
  section: ResourceSection,
  { name, given: input, place, references }: Item,
): DeclaredResource {
  const hidden = new Set<string>();
  if (section === 'policies') {
    if (typeof input !== 'string') throw createLocalError(`${place}: policy ${name} must be text`);
    requireSizeWithin(input, policyBytesMax, `${place}: the policy ${name}`);
    return { kind: 'policy', path: `sys/policies/acl/${name}`, data: { policy: input }, hidden, place };
  }
  if (!isJsonObject(input)) throw createLocalError(`${place}: ${name} must have fields`);
  if (section === 'secrets' || section === 'objects') {
    const values = resolveFieldValues(input, { place, references, isSecret: section === 'secrets' });
    return { kind: section === 'secrets' ? 'secret' : 'object', path: name, ...values, place };
  }
  if (section === 'pki' && input['certificate'] !== undefined) {
    if (typeof input['external_key_ref'] !== 'string' || input['issuer'] !== undefined)
      throw createLocalError(`${place}: ${name} has a certificate, so it must have an external_key_ref and no issuer`);
    return {
      kind: 'authority',
      path: name,
      ...resolveFieldValues(input, { place, references, isSecret: false }),
      place,
    };
  }
  if (section === 'pki') {
    if (typeof input['common_name'] !== 'string') throw createLocalError(`${place}: ${name} must have a common_name`);
    return { kind: 'authority', path: name, data: input, hidden, place };
  }
  if (section === 'identity') {
    const [, kind, rest] = /^(entities|groups)\/(.+)$/s.exec(name) ?? [];
    if (kind === undefined) throw createLocalError(`${place}: ${name} must be entities/NAME or groups/NAME`);
    const path = `identity/${kind === 'groups' ? 'group' : 'entity'}/name/${rest}`;
    return { kind: 'identity', path, data: input, hidden, place };
  }
  if (section === 'plugins') return parsePlugin(name, input, { place, references });
  if (section === 'mfa') return parseMfaResource(name, input, place);
  if (typeof input['type'] !== 'string') throw createLocalError(`${place}: ${name} must have a type`);
  return { kind: section === 'audit' ? 'audit' : 'mount', path: `sys/${section}/${name}`, data: input, hidden, place };
}

function parseMfaResource(name: string, data: JsonObject, place: string): DeclaredResource {
  const [, folder, rest] = /^(methods|enforcements(?=\/[^/]+$))\/(.+)$/s.exec(name) ?? [];
  if (folder === undefined) throw createLocalError(`${place}: ${name} must be methods/NAME or enforcements/NAME`);
  const fields = Object.keys(folder === 'methods' ? mfaMethodDefaults : mfaEnforcementDefaults);
  const unknown = Object.keys(data).find((field) => !fields.includes(field));
  if (unknown !== undefined)
    throw createLocalError(`${place}: ${name} has no field ${unknown}; it has ${fields.join(', ')}`);
  const common = { data, hidden: new Set<string>(), place };
  return folder === 'methods'
    ? { kind: 'mfa-method', path: `${mfaMethodFolder}/${rest}`, ...common }
    : { kind: 'mfa-enforcement', path: `${mfaEnforcementFolder}/${rest}`, ...common };
}
