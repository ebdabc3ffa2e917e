import type { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { defaultPolicyName, defaultPolicyText } from '@lockstep/policy/built-in';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { stringify } from 'yaml';
import { LockstepError } from '@lockstep/contract/errors';
import { clusterFileYamlOptions, escapeFields } from '@lockstep/reports/cluster-file';
import { getObjectField, getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { findMlDsaParameterSet } from '@lockstep/x509/ml-dsa';
import { summarizeFailure } from '../../access/reports/impact.ts';
import type { ApiClient } from '../../connection/api.ts';
import { CliConnectionError, CliError, createLocalError } from '../../program/failure.ts';
import { resolveNamespacePath } from '../../connection/namespace-path.ts';
import { listNamespaces, namespaceQuotaFields, defaultQuotasPath } from '../../api/namespace/namespaces.ts';
import { formatValue } from '../../program/output.ts';
import { describeCaConstraints } from './ca-constraints.ts';
import { pickChangedFields } from './compare.ts';
import { getConnectionSettings, getDefaultsForOmittedFields } from './defaults.ts';
import { formatNameReference, isIdentityId, parseNameReference } from './identity-names.ts';
import { findUserPath, isDeclaredByEntity } from './invited-users.ts';
import { exportExternalKeys } from './kinds/external-keys.ts';
import { identityResourceHandler, isHostEntity } from './kinds/identity.ts';
import { exportMfa } from './kinds/mfa.ts';
import { toTuneRequestConfig } from './kinds/mounts.ts';
import { catalogPath, exportPlugins, isPluginMount } from './kinds/plugins.ts';
import { readIfExists } from './kinds/resource-handler.ts';
import { genericResourceHandler, isSuspended } from './kinds/objects.ts';
import {
  builtInPolicies,
  listEntitiesWithPolicies,
  listFolderEntries,
  listNonBuiltInMounts,
} from './list-resources.ts';
import { builtInOidcResources } from './prune/undeclared.ts';
import { parseClusterFiles } from './read-file.ts';
import { looksLikeCredential } from '../../program/credential-guess.ts';
import { isPlainPluginField } from './sensitive.ts';
import { createDerivationFinder, type DerivationFinder } from '../../workloads/service/derivation.ts';
import { exportServices, listUnderivedNames } from './services/export-services.ts';
import { getNestedObject, isDeclaredSecret, type WritablePath, listWritablePaths } from './writable-paths.ts';

const heading = `# The cluster's configuration, for \`lockstep apply\`.
# Secrets and write-only fields, such as passwords, are omitted: add them as { env: NAME } or { file: PATH }.
`;

export interface ExportedFile {
  readonly text: string;
  /** The namespaces whose contents the file lacks, each with the reason. */
  readonly omitted: ReadonlyMap<string, string>;
  /** The paths of the webhooks and plugins, if the file lacks them because the token may not read them. */
  readonly denied: readonly string[];
}

/**
 * Returns the current configuration as a YAML cluster file. Applying it to the same cluster changes nothing. If a child
 * namespace cannot be exported, for example because its administrator has locked it, the file still has all others.
 */
export async function exportClusterFile(api: ApiClient, { isRecursive }: ExportOptions): Promise<ExportedFile> {
  const defaultQuotas = api.namespace === '' ? omitEmpty((await readIfExists(api, defaultQuotasPath)) ?? {}, [0]) : {};
  const omitted = new Map<string, string>();
  const denied: string[] = [];
  const context = { isRecursive, ancestorCas: new Map(), defaultQuotas, omitted, denied, namedEntities: new Map() };
  return { text: heading + stringify(await exportSections(api, context), clusterFileYamlOptions), omitted, denied };
}

interface ExportOptions {
  /** Whether to include the contents of child namespaces. */
  readonly isRecursive: boolean;
}

/** Default CA certificates, by the name that a cluster file uses for their mount: `pki` or `../pki`. */
type CaCertificates = ReadonlyMap<string, X509Certificate>;

interface ExportContext extends ExportOptions {
  readonly ancestorCas: CaCertificates;
  /** The limits that new namespaces get. */
  readonly defaultQuotas: JsonObject;
  /** Collects {@link ExportedFile.omitted}. */
  readonly omitted: Map<string, string>;
  /** Collects {@link ExportedFile.denied}. */
  readonly denied: string[];
  /** Collects the names of the entities that exported resources refer to, by the path of the entities' namespace. */
  readonly namedEntities: Map<string, Set<string>>;
}

async function exportSections(api: ApiClient, context: ExportContext): Promise<JsonObject> {
  const { ancestorCas, defaultQuotas } = context;
  const mounts = await listNonBuiltInMounts(api, 'sys/mounts');
  const {
    certificates: ownCas,
    externalKeyRefs,
    keyless,
  } = await readCas(
    api,
    Object.keys(mounts).filter((path) => mounts[path]?.['type'] === 'pki' && !isPluginMount(mounts[path])),
  );
  const cas = new Map([...ownCas, ...ancestorCas]);
  const inheritedCas = new Map([...cas].map(([name, certificate]) => [`../${name}`, certificate]));
  const isRoot = api.namespace === '';
  const mfa = await exportMfa(api);
  const findDerivation = createDerivationFinder(api);
  const objects = await exportObjects(api, findDerivation, context);
  // Such a mount obtains its CA from its parent, with the constraints of the delegation.
  const isDelegated = (mount: string): boolean => {
    const { enabled, parent = 'self' } = getObjectField(objects, `${mount}/config/rotation`) ?? {};
    return enabled === true && parent !== 'self' && parent !== 'external';
  };
  // The children come first, because their groups may list entities of this namespace.
  const namespaces = await exportNamespaces(api, { ...context, ancestorCas: inheritedCas });
  const assignments = Object.keys(objects).filter((path) => path.startsWith('identity/oidc/assignment/'));
  const referenced = [
    ...Object.keys(mfa).flatMap((name) => getStringArrayField(getObjectField(mfa, name), 'entities')),
    ...assignments.flatMap((path) =>
      getStringArrayField(getObjectField(objects, path), 'entity_names').map(formatNameReference),
    ),
  ];
  const identity = await exportIdentities(api, referenced, findDerivation, context);
  return omitEmpty({
    plugins: isRoot ? await unlessDenied(context, catalogPath, exportPlugins(api)) : {},
    mounts: mapMounts(mounts, mountFields),
    auth: mapMounts(await listNonBuiltInMounts(api, 'sys/auth'), mountFields),
    policies: await exportPolicies(api, findDerivation),
    external_keys: await exportExternalKeys(api),
    pki: exportCas(new Map([...ownCas].filter(([mount]) => !isDelegated(mount))), cas, { externalKeyRefs, keyless }),
    objects: {
      ...omitUsedNextKeys(
        omitInvitedUsers(objects, identity),
        new Map([...externalKeyRefs].filter(([mount]) => !isDelegated(mount))),
      ),
      ...(isRoot
        ? omitEmpty({ [accessFolder]: await exportAccess(api, accessFolder), [defaultQuotasPath]: defaultQuotas })
        : {}),
    },
    identity,
    mfa,
    audit: mapMounts(isRoot ? await listNonBuiltInMounts(api, 'sys/audit') : {}, auditDeviceFields),
    services: await exportServices(api),
    namespaces,
  });
}

/** Returns an empty object if the token may not read a path that needs `sudo`, and records that. */
async function unlessDenied(
  { denied }: ExportContext,
  path: string,
  reading: Promise<JsonObject>,
): Promise<JsonObject> {
  try {
    return await reading;
  } catch (error) {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
    denied.push(path);
    return {};
  }
}

/** Omits the users that exported entities declare, because removing one from the file would not delete it. */
function omitInvitedUsers(objects: JsonObject, identity: JsonObject): JsonObject {
  const entities = Object.keys(identity).filter((name) => name.startsWith('entities/'));
  const logins = new Set(entities.map((name) => findUserPath(getNestedObject(identity, name))));
  return Object.fromEntries(
    Object.entries(objects).filter(
      ([path]) => !logins.has(path) || !isDeclaredByEntity(getNestedObject(objects, path)),
    ),
  );
}

const accessFolder = 'sys/config/namespace-access';

async function exportNamespaces(api: ApiClient, context: ExportContext): Promise<JsonObject> {
  const all: [string, JsonObject][] = [];
  for (const [key, { tainted, custom_metadata: metadata }] of await listNamespaces(api, 'list')) {
    if (tainted === true) continue;
    const name = key.slice(0, -1);
    const limits = (await readIfExists(api, `sys/quotas/namespace/${name}`)) ?? {};
    // Keep an unlimited quota that has a default, or applying the file would limit it.
    const fields = namespaceQuotaFields.filter((field) => limits[field] !== 0 || field in context.defaultQuotas);
    const settings = omitEmpty({
      custom_metadata: metadata,
      quotas: omitEmpty(Object.fromEntries(fields.map((field) => [field, limits[field]]))),
      access: await exportAccess(api, `${accessFolder}/${api.namespace}${name}`),
    });
    const contents = context.isRecursive ? await exportChild(api.inNamespace(name), context) : {};
    all.push([name, { ...settings, ...contents }]);
  }
  return Object.fromEntries(all);
}

/** Exports a child namespace's sections, or else records why that is impossible. */
async function exportChild(api: ApiClient, context: ExportContext): Promise<JsonObject> {
  try {
    const sections = await exportSections(api, context);
    const { namespaces: _, ...own } = sections;
    requirePlainData(own);
    return sections;
  } catch (error) {
    if (!(error instanceof CliError || error instanceof LockstepError) || error instanceof CliConnectionError)
      throw error;
    context.omitted.set(api.namespace, summarizeFailure(error));
    return {};
  }
}

/** Throws unless `apply` can parse the sections, and finds no reference in them. */
function requirePlainData(sections: JsonObject): void {
  const references = { environment: {}, readText: (): string => '' };
  const text = stringify(sections, clusterFileYamlOptions);
  for (const { path, data, hidden } of parseClusterFiles([{ name: 'its export', text, references }]))
    if ([...hidden].some((field) => Object.hasOwn(data, field))) throw createLocalError(`${path} contains a reference`);
}

/** Returns the access settings stored at a path of the root namespace. A tenant may not read them, and gets none. */
async function exportAccess(api: ApiClient, path: string): Promise<JsonObject> {
  try {
    const { inherited, ...fields } = (await readIfExists(api.inNamespace('/'), path)) ?? {};
    return inherited === true ? {} : fields;
  } catch (error) {
    if (error instanceof CliError && error.status === 403 && api.namespace !== '') return {};
    throw error;
  }
}

type MountTable = { readonly [path: string]: JsonObject };

function mapMounts(mounts: MountTable, fields: (mount: JsonObject) => JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(mounts).map(([path, mount]) => [path, fields(mount)]));
}

function mountFields(mount: JsonObject): JsonObject {
  const { type, description, options, plugin_version: version } = mount;
  const { plugin_waits_for_standby: waits, ...config } = getObjectField(mount, 'config') ?? {};
  return omitEmpty({
    type,
    plugin_version: isPluginMount(mount) ? version : undefined,
    description,
    options: isPluginMount(mount) ? withoutCredentials(options) : options,
    config: {
      ...omitEmpty(toTuneRequestConfig(config), [0, false]),
      ...(waits === false ? { plugin_waits_for_standby: false } : {}),
    },
  });
}

/** Options without their credentials would differ from the device's, so they are not compared. */
function auditDeviceFields({ type, description, options }: JsonObject): JsonObject {
  const plain = withoutCredentials(options);
  const isComplete = isDeepStrictEqual(plain, options ?? {});
  return omitEmpty({ type, description, options: plain, ignore_changes: isComplete ? [] : ['options'] });
}

/** Removes credentials from an audit device's options, which may include an `Authorization` header. */
function withoutCredentials(options: Json | undefined): JsonObject {
  return Object.fromEntries(
    Object.entries(isJsonObject(options) ? options : {}).filter(([name, value]) => !looksLikeCredential(name, value)),
  );
}

/** Removes fields that are empty or whose value is listed in `empty`. */
function omitEmpty(fields: JsonObject, empty: readonly Json[] = []): JsonObject {
  const isEmpty = (value: Json | undefined): boolean =>
    value === undefined ||
    value === null ||
    value === '' ||
    empty.includes(value) ||
    (typeof value === 'object' && Object.keys(value).length === 0);
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}

async function exportPolicies(api: ApiClient, findDerivation: DerivationFinder): Promise<JsonObject> {
  const texts: [string, Json][] = [];
  for (const name of await listUnderivedNames(api, 'sys/policies/acl', findDerivation)) {
    if (builtInPolicies.has(name) && name !== defaultPolicyName) continue;
    const text = (await readIfExists(api, `sys/policies/acl/${name}`))?.['policy'] ?? '';
    if (name !== defaultPolicyName || text !== defaultPolicyText) texts.push([name, text]);
  }
  return Object.fromEntries(texts);
}

async function readCas(
  api: ApiClient,
  mounts: readonly string[],
): Promise<CaKeys & { readonly certificates: CaCertificates }> {
  const keyless = new Set<string>();
  const externalKeyRefs = new Map<string, string>();
  const certificates = new Map<string, X509Certificate>();
  for (const mount of mounts) {
    const issuer = await readIfExists(api, `${mount}/issuer/default`);
    const pem = issuer?.['certificate'];
    const [certificate] = typeof pem === 'string' ? parseUntrustedCertificates(pem, `the issuer of ${mount}`) : [];
    if (certificate !== undefined) certificates.set(mount, certificate);
    const reference = issuer?.['external_key_ref'];
    if (typeof reference === 'string') externalKeyRefs.set(mount, reference);
    if (!issuer?.['key_id']) keyless.add(mount);
  }
  return { certificates, externalKeyRefs, keyless };
}

interface CaKeys {
  readonly externalKeyRefs: ExternalKeyRefs;
  /** The mounts that have only the certificate of their default issuer. */
  readonly keyless: ReadonlySet<string>;
}

/** The external key of each default issuer that has one, by mount. */
type ExternalKeyRefs = ReadonlyMap<string, string>;

/** A new cluster would refuse a next key that its first CA has already used. */
function omitUsedNextKeys(objects: JsonObject, exportedRefs: ExternalKeyRefs): JsonObject {
  const changed = [...exportedRefs].flatMap(([mount, reference]) => {
    const { next_external_key_ref: next, ...others } = getObjectField(objects, `${mount}/config/rotation`) ?? {};
    return next === reference ? [[`${mount}/config/rotation`, others]] : [];
  });
  return { ...objects, ...Object.fromEntries(changed) };
}

/**
 * Exports each mount's default CA, with an `issuer` field if another of the `candidates` signed it.
 * With that field, `apply` has the issuer sign a new key. A tenant can import any certificate, so the field needs a
 * valid signature, the certificate's key, and all of its constraints.
 */
function exportCas(
  certificates: CaCertificates,
  candidates: CaCertificates,
  { externalKeyRefs, keyless }: CaKeys,
): JsonObject {
  return Object.fromEntries(
    [...certificates].map(([mount, own]) => {
      const constraints = describeCaConstraints(own);
      // Several mounts may have the same root.
      const hasNoIssuer = own.checkIssued(own) || keyless.has(mount) || constraints === undefined;
      const others = hasNoIssuer ? [] : [...candidates].filter(([other]) => other !== mount);
      const [issuerMount] = others.find(([, item]) => own.checkIssued(item) && own.verify(item.publicKey)) ?? [];
      const [name = mount] = [own.toLegacyObject().subject?.CN].flat();
      return [
        mount,
        {
          common_name: name,
          ...keyAndLifetime(own),
          ...constraints,
          ...omitEmpty({ external_key_ref: externalKeyRefs.get(mount) }),
          ...(issuerMount === undefined ? {} : { issuer: issuerMount }),
        },
      ];
    }),
  );
}

const curveBits: { readonly [curve: string]: number } = { prime256v1: 256, secp384r1: 384, secp521r1: 521 };
const hourMs = 3_600_000;

/**
 * Returns a CA's key type, key size and TTL for the exported file. Without these fields, a recreated CA would default
 * to RSA and 32 days.
 */
function keyAndLifetime({ publicKey, validFrom, validTo }: X509Certificate): JsonObject {
  const { modulusLength, namedCurve = '' } = publicKey.asymmetricKeyDetails ?? {};
  const mlDsa = findMlDsaParameterSet(publicKey);
  const hours = Math.max(1, Math.floor((Date.parse(validTo) - Date.parse(validFrom)) / hourMs));
  return omitEmpty({
    key_type: mlDsa === undefined ? publicKey.asymmetricKeyType : 'mldsa',
    key_bits: mlDsa?.bits ?? modulusLength ?? curveBits[namedCurve],
    ttl: `${hours}h`,
  });
}

/** Exports resources that can be read back as written, such as roles, configurations and quotas. */
async function exportObjects(
  api: ApiClient,
  findDerivation: DerivationFinder,
  context: ExportContext,
): Promise<JsonObject> {
  const all: JsonObject[] = [];
  for (const path of await listWritablePaths(api)) {
    const reading = exportPath(api, path, findDerivation);
    all.push(await (path.folder === webhookFolder ? unlessDenied(context, path.folder, reading) : reading));
  }
  return Object.fromEntries(all.flatMap((objects) => Object.entries(objects)));
}

const webhookFolder = 'sys/events/webhooks';
/** Matches a URL with a query, or with a long word or number in its path. Many receivers put a token there. */
const urlWithToken = /\?|\/\/[^/]*\/.*(?:\w{16}|\d{6})/;

/** Exports a configuration, or the objects of a collection. */
async function exportPath(api: ApiClient, path: WritablePath, findDerivation: DerivationFinder): Promise<JsonObject> {
  const all: [string, JsonObject][] = [];
  const { folder, isFolder } = path;
  const names = isFolder
    ? (await listUnderivedNames(api, folder, findDerivation)).map((name) => `${folder}/${name}`)
    : [folder];
  for (const name of names) {
    const current = await genericResourceHandler.read(api, emptyResource(name));
    // Applying the export would undo the deletion of a suspended role.
    if (current === undefined || isSuspended(name, current)) continue;
    const data = getWritableFields(current, path);
    // An empty value must be exported too if the field's default is not empty.
    const defaults = getDefaultsForOmittedFields(
      { ...path, template: isFolder ? `${folder}/{name}` : folder },
      { path: name, data },
      current,
    );
    const emptied = Object.keys(pickChangedFields(current, defaults)).map((field) => [field, current[field]]);
    const fields = declareObject({ ...data, ...Object.fromEntries(emptied) }, path);
    if (isDeepStrictEqual(fields, builtInOidcResources.get(name))) continue;
    // A role, user or key exists even if all its settings are defaults.
    if (Object.keys(fields).length > 0 || isFolder) all.push([name, fields]);
  }
  return Object.fromEntries(all);
}

/** Escapes the fields, and moves declared secrets to `ignore_changes`. Otherwise, `apply` would reset them. */
function declareObject(data: JsonObject, { folder, fields, isInPlugin }: WritablePath): JsonObject {
  const isSecret = (name: string): boolean => {
    if (isInPlugin) return !isPlainPluginField(name, data[name]);
    if (folder === webhookFolder && name === 'url') return urlWithToken.test(formatValue(data[name]));
    return isDeclaredSecret(fields, name);
  };
  const secrets = Object.keys(data).filter(isSecret);
  const others = Object.entries(data).filter(([name]) => !secrets.includes(name));
  return { ...escapeFields(Object.fromEntries(others)), ...omitEmpty({ ignore_changes: secrets }) };
}

function emptyResource(path: string): Parameters<typeof genericResourceHandler.read>[1] {
  return { kind: 'object', path, data: {}, hidden: new Set(), place: path };
}

/** Returns the writable fields, without default values or legacy aliases such as `policies` for `token_policies`. */
function getWritableFields(current: JsonObject, { fields, required }: WritablePath): JsonObject {
  const isWritable = (name: string): boolean => Object.hasOwn(fields, name) && !(`token_${name}` in fields);
  const isDefault = (name: string, value: Json | undefined): boolean => {
    const { default: initial } = getNestedObject(fields, name);
    // A user that has policies is read without `invited: false`.
    if (initial === undefined) return name === 'invited' && value === false;
    return typeof value === 'object' ? isDeepStrictEqual(initial, value) : formatValue(initial) === formatValue(value);
  };
  const isZeroDuration = (name: string, value: Json | undefined): boolean =>
    value === '0s' && getNestedObject(fields, name)['format'] === 'duration';
  const different = Object.entries(current).filter(([name, value]) => isWritable(name) && !isDefault(name, value));
  const needed = different.filter(([name]) => required.includes(name));
  const set = different.filter(([name, value]) => !isZeroDuration(name, value));
  return {
    ...Object.fromEntries(needed),
    ...omitEmpty(Object.fromEntries(set), [0]),
    ...getConnectionSettings(current),
  };
}

/**
 * Exports groups and entities. It omits the entities of enrolled hosts, and those that a login would recreate unless an
 * exported resource names them.
 *
 * @param referenced - The entities that this namespace's other sections name.
 */
async function exportIdentities(
  api: ApiClient,
  referenced: readonly string[],
  findDerivation: DerivationFinder,
  { namedEntities }: ExportContext,
): Promise<JsonObject> {
  const all: { [name: string]: JsonObject } = {};
  const read = async (path: string): Promise<JsonObject | undefined> =>
    await identityResourceHandler.read(api, { ...emptyResource(path), data: { member_groups: [] } });
  const addEntities = (references: readonly string[]): void => {
    for (const { levelsUp, name } of references.filter((one) => !isIdentityId(one)).map(parseNameReference)) {
      const namespace = resolveNamespacePath(api.namespace, '../'.repeat(levelsUp));
      namedEntities.set(namespace, (namedEntities.get(namespace) ?? new Set()).add(name));
    }
  };
  for (const name of await listFolderEntries(api, 'identity/group/name')) {
    const path = `identity/group/name/${name}`;
    if ((await findDerivation(path)).kind === 'derived') continue;
    const group = await read(path);
    if (group === undefined) continue;
    const { type, policies, metadata, aliases, members, member_groups: subgroups } = group;
    all[`groups/${name}`] = omitEmpty({ type, policies, metadata, aliases, members, member_groups: subgroups });
    addEntities(getStringArrayField(group, 'members'));
  }
  addEntities(referenced);
  addEntities((await listEntitiesWithPolicies(api, { or_edited: true })).map(formatNameReference));
  for (const name of namedEntities.get(api.namespace) ?? []) {
    const entity = await read(`identity/entity/name/${name}`);
    if (entity === undefined || (name.startsWith('host-') && isHostEntity(entity))) continue;
    const { policies, metadata, aliases, disabled } = entity;
    all[`entities/${name}`] = omitEmpty({ policies, metadata, aliases, disabled }, [false]);
  }
  return all;
}
