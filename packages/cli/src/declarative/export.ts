import type { X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Json, JsonObject } from '@lockstep/client/client';
import { defaultPolicyName, defaultPolicyText } from '@lockstep/policy/built-in';
import { parseUntrustedCertificates } from '@lockstep/x509/untrusted-key';
import { stringify } from 'yaml';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import { findMlDsaParameterSet } from '@lockstep/x509/ml-dsa';
import type { ApiClient } from '../api.ts';
import { CliError } from '../failure.ts';
import { listNamespaces, namespaceQuotaFields, defaultQuotasPath } from '../namespaces.ts';
import { formatValue } from '../output.ts';
import { pickChangedFields } from './compare.ts';
import { getDefaultsForOmittedFields } from './defaults.ts';
import { exportExternalKeys } from './kinds/external-keys.ts';
import { identityResourceHandler, isHostEntity, isIdentityId } from './kinds/identity.ts';
import { exportMfa } from './kinds/mfa.ts';
import { toTuneRequestConfig } from './kinds/mounts.ts';
import { exportPlugins, isPluginMount } from './kinds/plugins.ts';
import { readIfExists } from './kinds/resource-handler.ts';
import { genericResourceHandler } from './kinds/objects.ts';
import {
  builtInPolicies,
  listEntitiesWithPolicies,
  listResourceNames,
  listNonBuiltInMounts,
} from './list-resources.ts';
import { builtInOidcResources } from './prune/undeclared.ts';
import { isDeclaredSecret, isPlainPluginField, looksLikeCredential } from './sensitive.ts';
import { createDerivationFinder, type DerivationFinder } from '../services/derivation.ts';
import { exportServices, listUnderivedNames } from './services/export-services.ts';
import { type WritablePath, listWritablePaths } from './writable-paths.ts';

const heading = `# The cluster's configuration, for \`lockstep apply\`.
# Secrets and write-only fields, such as passwords, are omitted: add them as { env: NAME } or { file: PATH }.
`;

/** Returns the current configuration as a YAML cluster file. Applying it to the same cluster changes nothing. */
export async function exportClusterFile(api: ApiClient, { isRecursive }: ExportOptions): Promise<string> {
  const defaultQuotas = api.namespace === '' ? omitEmpty((await readIfExists(api, defaultQuotasPath)) ?? {}, [0]) : {};
  const sections = await exportSections(api, { isRecursive, ancestorCas: new Map(), defaultQuotas });
  return heading + stringify(sections, { lineWidth: 0, aliasDuplicateObjects: false });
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
}

async function exportSections(api: ApiClient, context: ExportContext): Promise<JsonObject> {
  const { ancestorCas, defaultQuotas } = context;
  const mounts = await listNonBuiltInMounts(api, 'sys/mounts');
  const { certificates: ownCas, externalKeyRefs } = await readCas(
    api,
    Object.keys(mounts).filter((path) => mounts[path]?.['type'] === 'pki' && !isPluginMount(mounts[path])),
  );
  const cas = new Map([...ownCas, ...ancestorCas]);
  const inheritedCas = new Map([...cas].map(([name, certificate]) => [`../${name}`, certificate]));
  const isRoot = api.namespace === '';
  const mfa = await exportMfa(api);
  const findDerivation = createDerivationFinder(api);
  const objects = await exportObjects(api, findDerivation);
  // Such a mount obtains its CA from its parent, with the constraints of the delegation.
  const isDelegated = (mount: string): boolean => {
    const { enabled, parent = 'self' } = getObjectField(objects, `${mount}/config/rotation`) ?? {};
    return enabled === true && parent !== 'self' && parent !== 'external';
  };
  return omitEmpty({
    plugins: isRoot ? await exportPlugins(api) : {},
    mounts: mapMounts(mounts, mountFields),
    auth: mapMounts(await listNonBuiltInMounts(api, 'sys/auth'), mountFields),
    policies: await exportPolicies(api, findDerivation),
    external_keys: await exportExternalKeys(api),
    pki: exportCas(new Map([...ownCas].filter(([mount]) => !isDelegated(mount))), cas, externalKeyRefs),
    objects: {
      ...omitUsedNextKeys(objects, new Map([...externalKeyRefs].filter(([mount]) => !isDelegated(mount)))),
      ...(isRoot
        ? omitEmpty({ [accessFolder]: await exportAccess(api, accessFolder), [defaultQuotasPath]: defaultQuotas })
        : {}),
    },
    identity: await exportIdentities(
      api,
      Object.values(mfa)
        .filter(isJsonObject)
        .flatMap(({ entities = [] }) => entities),
    ),
    mfa,
    audit: mapMounts(isRoot ? await listNonBuiltInMounts(api, 'sys/audit') : {}, ({ type, description, options }) =>
      omitEmpty({ type, description, options: withoutCredentials(options) }),
    ),
    services: await exportServices(api),
    namespaces: await exportNamespaces(api, { ...context, ancestorCas: inheritedCas }),
  });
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
    const contents = context.isRecursive ? await exportSections(api.inNamespace(name), context) : {};
    all.push([name, { ...settings, ...contents }]);
  }
  return Object.fromEntries(all);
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
): Promise<{ readonly certificates: CaCertificates; readonly externalKeyRefs: ExternalKeyRefs }> {
  const externalKeyRefs = new Map<string, string>();
  const certificates = new Map<string, X509Certificate>();
  for (const mount of mounts) {
    const issuer = await readIfExists(api, `${mount}/issuer/default`);
    const pem = issuer?.['certificate'];
    const [certificate] = typeof pem === 'string' ? parseUntrustedCertificates(pem, `the issuer of ${mount}`) : [];
    if (certificate !== undefined) certificates.set(mount, certificate);
    const reference = issuer?.['external_key_ref'];
    if (typeof reference === 'string') externalKeyRefs.set(mount, reference);
  }
  return { certificates, externalKeyRefs };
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

/** Exports each mount's default CA, with an `issuer` field if another of the `candidates` signed it. */
function exportCas(
  certificates: CaCertificates,
  candidates: CaCertificates,
  externalKeyRefs: ExternalKeyRefs,
): JsonObject {
  return Object.fromEntries(
    [...certificates].map(([mount, own]) => {
      const [issuerMount] = [...candidates].find(([other, item]) => other !== mount && own.checkIssued(item)) ?? [];
      const name = /^CN=(.*)$/m.exec(own.subject)?.[1] ?? mount;
      return [
        mount,
        {
          common_name: name,
          ...keyAndLifetime(own),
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
async function exportObjects(api: ApiClient, findDerivation: DerivationFinder): Promise<JsonObject> {
  const all: [string, JsonObject][] = [];
  for (const path of await listWritablePaths(api)) {
    const { folder, isFolder } = path;
    const names = isFolder
      ? (await listUnderivedNames(api, folder, findDerivation)).map((name) => `${folder}/${name}`)
      : [folder];
    for (const name of names) {
      const current = await genericResourceHandler.read(api, emptyResource(name));
      if (current === undefined) continue;
      const data = getWritableFields(current, path);
      // An empty value must be exported too if the field's default is not empty.
      const defaults = getDefaultsForOmittedFields(
        { ...path, template: isFolder ? `${folder}/{name}` : folder },
        { path: name, data },
        current,
      );
      const emptied = Object.keys(pickChangedFields(current, defaults)).map((field) => [field, current[field]]);
      const fields = withoutSecrets({ ...data, ...Object.fromEntries(emptied) }, path);
      if (isDeepStrictEqual(fields, builtInOidcResources.get(name))) continue;
      // A role, user or key exists even if all its settings are defaults.
      if (Object.keys(fields).length > 0 || isFolder) all.push([name, fields]);
    }
  }
  return Object.fromEntries(all);
}

/** Moves declared secrets to `ignore_changes`. Otherwise, applying the file would reset them. */
function withoutSecrets(data: JsonObject, { fields, isInPlugin }: WritablePath): JsonObject {
  const secrets = Object.keys(data).filter((name) =>
    isInPlugin ? !isPlainPluginField(name, data[name]) : isDeclaredSecret(fields, name),
  );
  const others = Object.entries(data).filter(([name]) => !secrets.includes(name));
  return { ...Object.fromEntries(others), ...omitEmpty({ ignore_changes: secrets }) };
}

function emptyResource(path: string): Parameters<typeof genericResourceHandler.read>[1] {
  return { kind: 'object', path, data: {}, hidden: new Set(), place: path };
}

/** Returns the writable fields, without default values or legacy aliases such as `policies` for `token_policies`. */
function getWritableFields(current: JsonObject, { fields, required }: WritablePath): JsonObject {
  const details = current['connection_details'];
  const isWritable = (name: string): boolean =>
    (name in fields && !(`token_${name}` in fields)) || (isJsonObject(details) && name in details);
  const isDefault = (name: string, value: Json | undefined): boolean => {
    const field = fields[name];
    return isJsonObject(field) && 'default' in field && formatValue(field['default']) === formatValue(value);
  };
  const different = Object.entries(current).filter(([name, value]) => isWritable(name) && !isDefault(name, value));
  const needed = different.filter(([name]) => required.includes(name));
  return { ...Object.fromEntries(needed), ...omitEmpty(Object.fromEntries(different), [0, '0s']) };
}

/**
 * Exports groups, their member entities, entities with policies, and the `referenced` entities. Other entities are
 * omitted, because logging in recreates them. So are those of enrolled hosts.
 */
async function exportIdentities(api: ApiClient, referenced: readonly Json[]): Promise<JsonObject> {
  const all: { [name: string]: JsonObject } = {};
  const read = async (path: string): Promise<JsonObject> =>
    (await identityResourceHandler.read(api, { ...emptyResource(path), data: { member_groups: [] } })) ?? {};
  const addEntities = async (names: readonly Json[]): Promise<void> => {
    for (const name of names.map(formatValue)) {
      if (name.startsWith('../') || isIdentityId(name)) continue;
      const { policies, metadata, aliases, disabled } = await read(`identity/entity/name/${name}`);
      if (name.startsWith('host-') && isHostEntity({ metadata })) continue;
      all[`entities/${name}`] ??= omitEmpty({ policies, metadata, aliases, disabled }, [false]);
    }
  };
  for (const name of await listResourceNames(api, 'identity/group/name')) {
    const {
      type,
      policies: allowed,
      metadata,
      aliases,
      members,
      member_groups: subgroups,
    } = await read(`identity/group/name/${name}`);
    all[`groups/${name}`] = omitEmpty({
      type,
      policies: allowed,
      metadata,
      aliases,
      members,
      member_groups: subgroups,
    });
    await addEntities(Array.isArray(members) ? members : []);
  }
  await addEntities(referenced);
  await addEntities(await listEntitiesWithPolicies(api));
  return all;
}
