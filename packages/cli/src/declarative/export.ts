import { X509Certificate } from 'node:crypto';
import type { Json, JsonObject } from '@lockstep/client/client';
import { stringify } from 'yaml';
import { type Api, isObject } from '../api.ts';
import { spelled } from '../output.ts';
import { identity } from './kinds/identity.ts';
import { found } from './kinds/kind.ts';
import { objects } from './kinds/objects.ts';
import { builtInPolicies, listed, mountedAt } from './present.ts';
import { isSensitive } from './sensitive.ts';
import { type WritablePath, writablePaths } from './writable-paths.ts';

const heading = `# The cluster's configuration, for \`lockstep apply\`.
# Secrets and write-only fields, such as passwords, are omitted: add them as { env: NAME } or { file: PATH }.
`;

/** Returns the current configuration as a YAML cluster file. Applying it to the same cluster changes nothing. */
export async function exported(api: Api): Promise<string> {
  const mounts = await mountedAt(api, 'sys/mounts');
  const whole: { readonly [section: string]: JsonObject } = {
    mounts: mapped(mounts, mountFields),
    auth: mapped(await mountedAt(api, 'sys/auth'), mountFields),
    policies: await policies(api),
    pki: await authorities(
      api,
      Object.keys(mounts).filter((path) => mounts[path]?.['type'] === 'pki'),
    ),
    objects: await written(api),
    identity: await groups(api),
    audit: mapped(await mountedAt(api, 'sys/audit'), ({ type, description, options }) =>
      given({ type, description, options: withoutCredentials(options) }),
    ),
  };
  const sections = Object.entries(whole).filter(([, section]) => Object.keys(section).length > 0);
  return heading + stringify(Object.fromEntries(sections), { lineWidth: 0 });
}

type Mounted = { readonly [path: string]: JsonObject };

function mapped(mounts: Mounted, fields: (mount: JsonObject) => JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(mounts).map(([path, mount]) => [path, fields(mount)]));
}

function mountFields({ type, description, options, config }: JsonObject): JsonObject {
  return given({ type, description, options, config: isObject(config) ? given(config, [0, false]) : {} });
}

/** Removes credentials from an audit device's options, which may include an `Authorization` header. */
function withoutCredentials(options: Json | undefined): JsonObject {
  return Object.fromEntries(
    Object.entries(isObject(options) ? options : {}).filter(([name, value]) => !isSensitive(name, value)),
  );
}

/** Removes fields that are empty or whose value is listed in `empty`. */
function given(fields: JsonObject, empty: readonly Json[] = []): JsonObject {
  const isEmpty = (value: Json | undefined): boolean =>
    value === undefined ||
    value === null ||
    value === '' ||
    empty.includes(value) ||
    (typeof value === 'object' && Object.keys(value).length === 0);
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => !isEmpty(value)));
}

async function policies(api: Api): Promise<JsonObject> {
  const texts: [string, Json][] = [];
  for (const name of await listed(api, 'sys/policies/acl')) {
    if (builtInPolicies.has(name)) continue;
    texts.push([name, (await found(api, `sys/policies/acl/${name}`))?.['policy'] ?? '']);
  }
  return Object.fromEntries(texts);
}

/** Exports each mount's default CA, with an `issuer` field if another mount signed it. */
async function authorities(api: Api, mounts: readonly string[]): Promise<JsonObject> {
  const certificates = new Map<string, X509Certificate>();
  for (const mount of mounts) {
    const issuer = await found(api, `${mount}/issuer/default`);
    if (typeof issuer?.['certificate'] === 'string')
      certificates.set(mount, new X509Certificate(issuer['certificate']));
  }
  return Object.fromEntries(
    [...certificates].map(([mount, own]) => {
      const [above] = [...certificates].find(([other, one]) => other !== mount && own.checkIssued(one)) ?? [];
      const name = /^CN=(.*)$/m.exec(own.subject)?.[1] ?? mount;
      return [mount, { common_name: name, ...keyAndLifetime(own), ...(above === undefined ? {} : { issuer: above }) }];
    }),
  );
}

const curveBits: { readonly [curve: string]: number } = { prime256v1: 256, secp384r1: 384, secp521r1: 521 };
const hourMs = 3_600_000;

/**
 * Returns a CA's key type, key size and TTL. Without them, a new cluster would create an RSA CA that expires in 32
 * days.
 */
function keyAndLifetime({ publicKey, validFrom, validTo }: X509Certificate): JsonObject {
  const { modulusLength, namedCurve = '' } = publicKey.asymmetricKeyDetails ?? {};
  const hours = Math.max(1, Math.floor((Date.parse(validTo) - Date.parse(validFrom)) / hourMs));
  return given({
    key_type: publicKey.asymmetricKeyType,
    key_bits: modulusLength ?? curveBits[namedCurve],
    ttl: `${hours}h`,
  });
}

/** Exports resources that can be read back as written, such as roles, configurations and quotas. */
async function written(api: Api): Promise<JsonObject> {
  const all: [string, JsonObject][] = [];
  for (const path of await writablePaths(api)) {
    const { folder, isFolder } = path;
    const names = isFolder ? (await listed(api, folder)).map((name) => `${folder}/${name}`) : [folder];
    for (const name of names) {
      const now = await objects.read(api, declaredAt(name));
      const fields = now === undefined ? {} : writtenFields(now, path);
      if (Object.keys(fields).length > 0) all.push([name, fields]);
    }
  }
  return Object.fromEntries(all);
}

function declaredAt(path: string): Parameters<typeof objects.read>[1] {
  return { kind: 'object', path, data: {}, hidden: new Set(), place: path };
}

/** Returns the writable fields, without default values or legacy aliases such as `policies` for `token_policies`. */
function writtenFields(now: JsonObject, { fields }: WritablePath): JsonObject {
  const details = now['connection_details'];
  const isWritten = (name: string): boolean =>
    (name in fields && !(`token_${name}` in fields)) || (isObject(details) && name in details);
  const isDefault = (name: string, value: Json | undefined): boolean => {
    const field = fields[name];
    return isObject(field) && 'default' in field && spelled(field['default']) === spelled(value);
  };
  const different = Object.entries(now).filter(([name, value]) => isWritten(name) && !isDefault(name, value));
  return given(Object.fromEntries(different), [0, '0s']);
}

/** Exports groups and their member entities. Other entities are created at login. */
async function groups(api: Api): Promise<JsonObject> {
  const all: { [name: string]: JsonObject } = {};
  const read = async (path: string): Promise<JsonObject> =>
    (await identity.read(api, { ...declaredAt(path), data: { members: [] } })) ?? {};
  for (const name of await listed(api, 'identity/group/name')) {
    const { type, policies: allowed, metadata, aliases, members } = await read(`identity/group/name/${name}`);
    all[`groups/${name}`] = given({ type, policies: allowed, metadata, aliases, members });
    for (const member of Array.isArray(members) ? members.map(spelled) : []) {
      const entity = await read(`identity/entity/name/${member}`);
      const { policies: own, metadata: about, aliases: known } = entity;
      all[`entities/${member}`] ??= given({ policies: own, metadata: about, aliases: known });
    }
  }
  return all;
}
