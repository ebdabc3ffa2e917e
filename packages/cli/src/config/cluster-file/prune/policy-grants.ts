import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../../connection/api.ts';
import { CliError } from '../../../program/failure.ts';
import { isIdentityId, parseNameReference } from '../identity-names.ts';
import { findUserPath, hasPolicies, isDeclaredByEntity } from '../invited-users.ts';
import { isHostEntity } from '../kinds/identity.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import { listEntitiesWithPolicies, listFolderEntries } from '../list-resources.ts';
import type { DeclaredResource } from '../declared-resource.ts';
import { getNestedObject, listWritablePaths, type WritablePath } from '../writable-paths.ts';
import { createDeclarationTest, listDescribedMounts } from './undeclared.ts';

/** An undeclared resource that can give a principal a policy. */
export interface UndeclaredGrant {
  readonly path: string;
  /** The path of its auth mount, such as `auth/userpass`. */
  readonly mount?: string;
  /** Why `--prune` never deletes it. */
  readonly reason?: string;
  /** Set for a role, user or mapping of an auth method: the path that lists it. */
  readonly loginCollection?: string;
  /** Set for an entity with policies of its own. */
  readonly entity?: 'enabled' | 'disabled';
}

/** An entity or group that a declared group lists as a member. */
export interface NamedMember {
  readonly kind: 'entity' | 'group';
  /** Its name, as a list has it, or its ID. */
  readonly name: string;
}

export const entityFolder = 'identity/entity/name';
const deniedReason = 'your token may not examine it';

/**
 * Finds the undeclared resources of one namespace that can grant a policy, also in collections that the file does not
 * use: the roles, users, mappings and configurations of auth methods, token roles, services, owner records, access
 * rules, groups, and entities. An entity counts only if it has policies or is among the `members`.
 * The comparison of declared resources finds all other grants.
 */
export async function findUndeclaredGrants(
  api: ApiClient,
  declared: readonly DeclaredResource[],
  { types, members }: { readonly types: JsonObject; readonly members: readonly NamedMember[] },
): Promise<readonly UndeclaredGrant[]> {
  // Under `objects`, the omitted fields and the aliases of an entity or group are not compared.
  const compared = declared.filter(({ kind, path }) => kind === 'identity' || !path.startsWith('identity/'));
  const isCompared = createDeclarationTest(compared);
  const undeclaredMembers = members.filter(
    ({ kind, name }) => !isCompared(`identity/${kind}/name/${parseNameReference(name).name}`),
  );
  const found = [
    await reportDenial('sys/auth', async () => await findInAuthMounts(api, types)),
    await listCollection(api, 'auth/token/roles'),
    await listCollection(api, 'sys/services'),
    await listCollection(api, 'sys/service-owners'),
    await listCollection(api, 'sys/access-rules'),
    await listCollection(api, 'sys/enrollment-rules'),
    await listCollection(api, 'identity/group/name'),
    await reportDenial('identity/entity/with-policies', async () => await findEntities(api, isCompared)),
    await findMembers(api, undeclaredMembers),
  ].flat();
  // A member replaces an earlier entry with the same path.
  const byPath = new Map(found.map((grant) => [grant.path, grant]));
  const listed = new Set(byPath.keys());
  const isDeclared = createDeclarationTest(compared, listed);
  const isNamed = createDeclarationTest(declared, listed);
  // A team that declares only services and secrets is not expected to see the auth methods and identities.
  const kinds = new Set(declared.map(({ kind }) => kind).filter((kind) => kind !== 'secret'));
  const isTeamFile = kinds.size === 1 && kinds.has('service');
  return [...byPath.values()]
    .filter(({ path, reason }) => !isDeclared(path) && !(isTeamFile && reason === deniedReason))
    .map((grant) => (isNamed(grant.path) ? { path: grant.path, reason: 'it is not under identity' } : grant));
}

/**
 * Omits the users that an invitation created for declared entities, unless they have policies of their own. The file
 * describes all access of such a user. A user whose origin is unknown gets a `reason`, so that it is not deleted.
 */
export async function omitInvitedUsers(
  api: ApiClient,
  declared: readonly DeclaredResource[],
  grants: readonly UndeclaredGrant[],
): Promise<readonly UndeclaredGrant[]> {
  const entities = declared.filter(({ kind, path }) => kind === 'identity' && path.startsWith(entityFolder));
  const logins = new Set(entities.flatMap(({ data }) => findUserPath(data) ?? []));
  const found: UndeclaredGrant[] = [];
  for (const grant of grants) {
    const { path } = grant;
    const examine = async (): Promise<readonly UndeclaredGrant[]> => {
      const user = await readIfExists(api, path);
      if (user === undefined || isDeclaredByEntity(user)) return [];
      if (user['invited'] === false || hasPolicies(user)) return [grant];
      const reason =
        `it may be an invited user of an earlier release; to keep it, run ${shell`lockstep write ${api.namespace}${path} invited=true`}, ` +
        `or else ${shell`lockstep delete ${api.namespace}${path}`}`;
      return [{ path, reason }];
    };
    const results = logins.has(path) ? await reportDenial(path, examine) : [grant];
    found.push(...results.map((result) => ({ ...grant, ...result })));
  }
  return found;
}

async function findInAuthMounts(api: ApiClient, types: JsonObject): Promise<readonly UndeclaredGrant[]> {
  const found: (readonly UndeclaredGrant[])[] = [];
  const mounts = await listDescribedMounts(api, 'sys/auth', types);
  const writable = mounts.some(({ isPlugin }) => isPlugin) ? await listWritablePaths(api) : [];
  for (const { path: mount, engine, isPlugin } of mounts) {
    const grants = isPlugin ? listPluginGrants(writable, mount) : getNestedObject(engine, 'policyGrants');
    if (isPlugin && !writable.some(({ folder }) => folder.startsWith(`${mount}/`)))
      found.push([{ path: mount, mount, reason: 'its plugin describes no roles or configuration' }]);
    for (const name of getStringArrayField(grants, 'collections')) {
      const folder = `${mount}/${name}`;
      // A plugin's other collections may hold keys.
      const isLogin = !isPlugin || writable.some((path) => path.folder === folder && namesPolicies(path));
      const common = { mount, ...(isLogin ? { loginCollection: folder } : {}) };
      found.push((await listCollection(api, folder)).map((grant) => ({ ...grant, ...common })));
    }
    for (const name of getStringArrayField(grants, 'configurations')) {
      const path = `${mount}/${name}`;
      const find = async (): Promise<readonly UndeclaredGrant[]> =>
        (await readIfExists(api, path)) === undefined ? [] : [{ path, mount, reason: 'configurations are not pruned' }];
      found.push(await reportDenial(path, find));
    }
  }
  return found.flat();
}

const namesPolicies = ({ fields }: WritablePath): boolean => 'token_policies' in fields || 'policies' in fields;

/** A plugin does not say which of its resources grant policies, so all of them count. */
function listPluginGrants(writable: readonly WritablePath[], mount: string): JsonObject {
  const list = (isCollection: boolean): readonly string[] =>
    writable
      .filter(({ folder, isFolder }) => isFolder === isCollection && folder.startsWith(`${mount}/`))
      .map(({ folder }) => folder.slice(mount.length + 1));
  return { collections: list(true), configurations: list(false) };
}

async function listCollection(api: ApiClient, folder: string): Promise<readonly UndeclaredGrant[]> {
  return await reportDenial(folder, async () =>
    // The name of a group may end with a slash.
    (await listFolderEntries(api, folder)).map((name) => ({ path: `${folder}/${name}` })),
  );
}

async function findEntities(
  api: ApiClient,
  isDeclared: (path: string) => boolean,
): Promise<readonly UndeclaredGrant[]> {
  const found: UndeclaredGrant[] = [];
  for (const name of await listEntitiesWithPolicies(api)) {
    const path = `${entityFolder}/${name}`;
    const examine = async (): Promise<readonly UndeclaredGrant[]> => {
      const entity = (await readIfExists(api, path)) ?? {};
      if (name.startsWith('host-') && isHostEntity(entity)) return [{ path, reason: 'it is an enrolled host' }];
      return [{ path, entity: entity['disabled'] === true ? 'disabled' : 'enabled' }];
    };
    found.push(...(isDeclared(path) ? [{ path }] : await reportDenial(path, examine)));
  }
  return found;
}

/** A new alias of a member would receive the group's policies. Deleting a member would make the file invalid. */
async function findMembers(api: ApiClient, members: readonly NamedMember[]): Promise<readonly UndeclaredGrant[]> {
  const found: UndeclaredGrant[] = [];
  for (const { kind, name: reference } of members) {
    const path = `identity/${kind}/${isIdentityId(reference) ? 'id' : 'name'}/${parseNameReference(reference).name}`;
    const find = async (): Promise<readonly UndeclaredGrant[]> => {
      const { name } = (await readIfExists(api, path)) ?? {};
      const reason = 'a declared group lists it as a member';
      return typeof name === 'string' ? [{ path: `identity/${kind}/name/${name}`, reason }] : [];
    };
    found.push(...(await reportDenial(path, find)));
  }
  return found;
}

/** Reports a path that the caller may not read as a finding, so that it neither hides a grant nor stops `apply`. */
async function reportDenial(
  path: string,
  find: () => Promise<readonly UndeclaredGrant[]>,
): Promise<readonly UndeclaredGrant[]> {
  try {
    return await find();
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return [{ path, reason: deniedReason }];
    throw error;
  }
}
