// Checks that each mount of a plan may use the external keys that it names.
import { getStringArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import type { DeclaredResource } from './declared-resource.ts';
import { getGrantsPath, keyGrantsHandler } from './kinds/external-keys.ts';
import { readIfExists } from './kinds/resource-handler.ts';

/** The declared resources of one namespace. */
export interface GrantContext {
  readonly api: ApiClient;
  readonly resources: readonly DeclaredResource[];
  readonly isNewNamespace: boolean;
}

/**
 * Returns an obstacle for each external key among the changed `fields` that the resource's mount will not be granted.
 */
export async function listMissingGrants(
  context: GrantContext,
  resource: DeclaredResource,
  fields: readonly string[],
): Promise<readonly string[]> {
  if (resource.kind !== 'authority' && resource.kind !== 'object') return [];
  const references = fields
    .filter((field) => /^(?:next_)?external_key_ref$/.test(field))
    .map((field) => resource.data[field]);
  const problems = await Promise.all(references.map((reference) => findGrantProblem(context, resource, reference)));
  return problems.filter((problem) => problem !== undefined);
}

/** Warns if an existing CA will lack the grant of its current key. Removing the grant may be intended. */
export async function warnOfUngrantedCa(context: GrantContext, resource: DeclaredResource): Promise<void> {
  const { api } = context;
  const { kind, path, data } = resource;
  if (kind !== 'authority' || data['external_key_ref'] === undefined) return;
  // After a rotation, the file still names the first key.
  const issuer = await readIfExists(api, `${path}/issuer/default`);
  const problem = await findGrantProblem(context, resource, issuer?.['external_key_ref']);
  if (problem !== undefined) api.warn(`${api.namespace}${path}: its CA cannot sign if ${problem}`);
}

async function findGrantProblem(
  { api, resources, isNewNamespace }: GrantContext,
  resource: DeclaredResource,
  reference: unknown,
): Promise<string | undefined> {
  if (typeof reference !== 'string' || reference === '') return undefined;
  const path = getGrantsPath(reference);
  if (path === undefined) return 'the reference to an external key must have the form CONFIG:KEY';
  try {
    const declared = resources.find((one) => one.path === path)?.data;
    const grants = declared ?? (isNewNamespace ? {} : await keyGrantsHandler.read(api, { ...resource, path }));
    const single = resources.flatMap((one) => (one.path.startsWith(`${path}/`) ? one.path.slice(path.length + 1) : []));
    if (
      [...getStringArrayField(grants ?? {}, 'mounts'), ...single].some((mount) =>
        `${resource.path}/`.startsWith(`${mount}/`),
      )
    )
      return undefined;
    return `external key "${reference}" does not exist or is not granted to this mount; add the mount to the key's grants in external_keys`;
  } catch (error) {
    if (!(error instanceof CliError) || error.status !== 403) throw error;
    api.warn(
      `${api.namespace}${resource.path}: the token may not read external key "${reference}", so its grants were not checked`,
    );
    return undefined;
  }
}
