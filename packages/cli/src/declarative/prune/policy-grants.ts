import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, getStringArrayField } from '../../api.ts';
import { CliError } from '../../failure.ts';
import { isIdentityId } from '../kinds/identity.ts';
import { readIfExists } from '../kinds/resource-handler.ts';
import { listEntitiesWithPolicies, listResourceNames } from '../list-resources.ts';
import { parseNames } from '../lockout/planned-state.ts';
import type { DeclaredResource } from '../read-file.ts';
import { getNestedObject } from '../writable-paths.ts';
import { createDeclarationTest, listDescribedMounts } from './undeclared.ts';

/** An undeclared resource that can give a principal a policy. */
interface UndeclaredGrant {
  readonly path: string;
  /** The path of its auth mount, such as `auth/userpass`. */
  readonly mount?: string;
  /** Why `--prune` never deletes it. */
  readonly reason?: string;
  /** What its deletion would lose. Set only for entities, which `findUndeclaredResources` does not return. */
  readonly loses?: string;
}

const entityFolder = 'identity/entity/name';

/**
 * Finds the undeclared resources of one namespace that can grant a policy, also in collections that the file does not
 * use: the roles, users and mappings of auth methods, token roles, groups, and entities. An entity counts only if it has
 * policies or is among the `members` of a declared group. The comparison of declared resources finds all other grants.
 */
export async function findUndeclaredGrants(
  api: ApiClient,
  declared: readonly DeclaredResource[],
  { types, members }: { readonly types: JsonObject; readonly members: readonly string[] },
): Promise<readonly UndeclaredGrant[]> {
  // Under `objects`, the omitted fields and the aliases of an entity or group are not compared.
  const compared = declared.filter(({ kind, path }) => kind === 'identity' || !path.startsWith('identity/'));
  const isCompared = createDeclarationTest(compared);
  const undeclaredMembers = members.filter((name) => !isCompared(`${entityFolder}/${name}`));
  const found = [
    await reportDenial('sys/auth', async () => await findInAuthMounts(api, types)),
    await listCollection(api, 'auth/token/roles'),
    await listCollection(api, 'identity/group/name'),
    await reportDenial('identity/entity/with-policies', async () => await findEntities(api, undeclaredMembers)),
  ].flat();
  const listed = new Set(found.map(({ path }) => path));
  const [isDeclared, isNamed] = [createDeclarationTest(compared, listed), createDeclarationTest(declared, listed)];
  return found
    .filter(({ path }) => !isDeclared(path))
    .map((grant) => (isNamed(grant.path) ? { path: grant.path, reason: 'it is not under identity' } : grant));
}

async function findInAuthMounts(api: ApiClient, types: JsonObject): Promise<readonly UndeclaredGrant[]> {
  const found: (readonly UndeclaredGrant[])[] = [];
  for (const { path: mount, engine } of await listDescribedMounts(api, 'sys/auth', types)) {
    const grants = getNestedObject(engine, 'policyGrants');
    for (const folder of getStringArrayField(grants, 'collections'))
      found.push((await listCollection(api, `${mount}/${folder}`)).map((grant) => ({ ...grant, mount })));
    const configurations = getNestedObject(grants, 'configurations');
    for (const name of Object.keys(configurations)) {
      const path = `${mount}/${name}`;
      const find = async (): Promise<readonly UndeclaredGrant[]> => {
        const current = (await readIfExists(api, path)) ?? {};
        const isGranting = getStringArrayField(configurations, name).some(
          (field) => parseNames(current[field]).length > 0,
        );
        return isGranting ? [{ path, mount, reason: 'configurations are not pruned' }] : [];
      };
      found.push(await reportDenial(path, find));
    }
  }
  return found.flat();
}

async function listCollection(api: ApiClient, folder: string): Promise<readonly UndeclaredGrant[]> {
  return await reportDenial(folder, async () =>
    (await listResourceNames(api, folder)).map((name) => ({ path: `${folder}/${name}` })),
  );
}

async function findEntities(api: ApiClient, members: readonly string[]): Promise<readonly UndeclaredGrant[]> {
  const found = new Map<string, UndeclaredGrant>();
  for (const name of await listEntitiesWithPolicies(api))
    found.set(name, { path: `${entityFolder}/${name}`, loses: 'its ID, aliases and MFA secrets' });
  // A new alias of a member would receive the group's policies.
  for (const member of members) {
    const { name } =
      (await readIfExists(api, `identity/entity/${isIdentityId(member) ? 'id' : 'name'}/${member}`)) ?? {};
    if (typeof name === 'string')
      found.set(name, { path: `${entityFolder}/${name}`, reason: 'a declared group lists it as a member' });
  }
  return [...found.values()];
}

/** Reports a path that the caller may not read as a finding, so that it neither hides a grant nor stops `apply`. */
async function reportDenial(
  path: string,
  find: () => Promise<readonly UndeclaredGrant[]>,
): Promise<readonly UndeclaredGrant[]> {
  try {
    return await find();
  } catch (error) {
    if (error instanceof CliError && error.status === 403) return [{ path, reason: 'your token may not examine it' }];
    throw error;
  }
}
