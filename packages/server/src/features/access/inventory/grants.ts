// Lists the objects of auth mounts that give policies to tokens.
// The list is derived from the routes, so a new auth method only has to declare `grantsPolicies` on its fields.
import type { Engine, EngineRoute, MountView } from '@lockstep/contract/engine';
import { assert } from '@lockstep/contract/errors';
import type { Json, JsonObject } from '@lockstep/contract/json';
import { listPolicyNames } from '@lockstep/contract/policy-name';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import type { EngineRunner } from '../../../request/runtime-interfaces.ts';
import { listMountedEngines, resolveMount } from '../../../request/routing/resolve-mount.ts';
import type { Scope } from '../../../request/scope.ts';
import { findTarget, readAsServer, type Requester } from '../../../request/nested-requests.ts';
import type { ResolvedMount } from '../../../request/resolution.ts';
import type { EdgeContext } from '../../../request/access-edges.ts';
import { rootPolicyName } from '@lockstep/policy/built-in';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { getOwnerRecordPath } from '@lockstep/service/names';
import { ownerPrefix, readOwnerRecord } from '../../../apply/services/records.ts';
import { getScanState } from '../../../background/credential-scans.ts';

/**
 * A role, user, group or configuration of an auth mount, with the policies that it gives to tokens.
 * An owner record counts as a configuration.
 */
export interface Grant {
  /** The policies of a `config` apply to every login of the mount. A token from a `token-role` may have any subset. */
  readonly kind: 'role' | 'user' | 'group' | 'config' | 'token-role';
  readonly mount: MountView;
  readonly inventory?: Engine['inventory'];
  /** Empty for a configuration. */
  readonly name: string;
  /** API path within the namespace, such as `auth/approle/role/web`. */
  readonly path: string;
  /** The policies that the object names, in lower case and sorted. They need not exist. */
  readonly policies: readonly string[];
  /** Globs for further policies that a token may get, from JWT claim templates or `allowed_policies_glob`. */
  readonly policyGlobs: readonly string[];
  /** True if tokens also get the `default` policy. For LDAP, only the configuration says so. */
  readonly addsDefault: boolean;
  /** The object's read response, for settings such as an LDAP user's `groups`. */
  readonly data: JsonObject;
}

/** The grants of one namespace. */
export interface RoleIndex {
  readonly all: readonly Grant[];
  /** The roles and users, by `MOUNT-ID/NAME` in lower case. A configuration has an empty name. */
  readonly byLogin: ReadonlyMap<string, Grant>;
  readonly byPath: ReadonlyMap<string, Grant>;
}

export async function readRoleIndex({ runtime, requester, pace }: EdgeContext, scope: Scope): Promise<RoleIndex> {
  const all = new Array<Grant>();
  const byLogin = new Map<string, Grant>();
  const byPath = new Map<string, Grant>();
  for await (const grant of iterateGrants(runtime, scope, requester)) {
    await pace();
    all.push(grant);
    byPath.set(grant.path, grant);
    if (grant.kind !== 'group') byLogin.set(`${grant.mount.id}/${grant.name.toLowerCase()}`, grant);
  }
  return { all, byLogin, byPath };
}

/** Number of names per list request. */
const namesPerPage = 500;

/** Yields the grants of all auth mounts of one namespace. Lets the event loop run every few milliseconds. */
export async function* iterateGrants(runtime: EngineRunner, scope: Scope, call: Requester): AsyncGenerator<Grant> {
  const pacer = { yieldedAtMs: performance.now() };
  for (const { path, engine } of listMountedEngines(runtime, scope)) {
    const mount = path.startsWith('auth/') ? resolveMount(runtime, scope, 'read', path) : undefined;
    if (mount?.engine !== engine) continue;
    for (const source of listGrantSources(engine))
      for await (const name of iterateNames(runtime, call, mount, source.list)) {
        await yieldIfTimeSliceElapsed(pacer);
        ('job' in call ? call.job : call).signal.throwIfAborted();
        const grant = await readGrant(runtime, call, { ...source, mount }, name);
        if (grant !== undefined) yield grant;
      }
  }
  yield* iterateOwnerGrants(runtime, scope);
}

/** Yields the owner records with policies. A service's token can get any of their paths. */
async function* iterateOwnerGrants(runtime: EngineRunner, scope: Scope): AsyncGenerator<Grant> {
  const state = getScanState(runtime, scope.mounts.service);
  for await (const key of scanKeys(state, ownerPrefix)) {
    const { name = '', policies = [] } = readOwnerRecord(state, key.slice(ownerPrefix.length)) ?? {};
    const path = getOwnerRecordPath(name);
    const mount = resolveMount(runtime, scope, 'read', path)?.view;
    if (mount !== undefined && policies.length > 0)
      yield { kind: 'config', mount, name: '', path, policies, policyGlobs: [], addsDefault: false, data: {} };
  }
}

/** Returns the grant at an API path of a namespace, or undefined if there is none. */
export async function findGrant(
  runtime: EngineRunner,
  scope: Scope,
  requester: Requester,
  path: string,
): Promise<Grant | undefined> {
  const target = path.startsWith('auth/') ? findTarget(runtime, scope, 'read', path) : undefined;
  const source = target && listGrantSources(target.mount.engine).find(({ read }) => read === target.route);
  if (target === undefined || source === undefined) return undefined;
  return await readGrant(runtime, requester, { ...source, ...target }, target.parameters[source.parameter] ?? '');
}

/** The routes of one kind of grant. */
interface GrantSource {
  readonly kind: Grant['kind'];
  /** Undefined for a configuration. */
  readonly list: EngineRoute | undefined;
  readonly read: EngineRoute;
  readonly parameter: string;
  readonly policyFields: readonly string[];
}

const kindsByCollection: { readonly [path: string]: Grant['kind'] } = {
  users: 'user',
  groups: 'group',
  'map/users': 'user',
  'map/teams': 'group',
};

/** Finds the readable objects of an auth method whose fields name policies. */
export function listGrantSources({ kind: engineKind, routes }: Engine): readonly GrantSource[] {
  return routes.flatMap(({ operation, path, fields, aliasOf }): readonly GrantSource[] => {
    const policyFields = Object.entries(fields)
      .filter(([, field]) => ['names', 'choices'].includes(field.grantsPolicies ?? '') && field.aliasOf === undefined)
      .map(([name]) => name);
    // A route below an object, such as `role/:name/policies`, changes that object.
    const [, collection, parameter = ''] = /^([^:]+?)(?:\/:(\w+)\*?)?$/.exec(path) ?? [];
    if (operation !== 'write' || aliasOf !== undefined || collection === undefined) return [];
    const read = routes.find((route) => route.operation === 'read' && route.path === path);
    if (read === undefined || policyFields.length === 0) return [];
    if (parameter === '') return [{ kind: 'config', list: undefined, read, parameter, policyFields }];
    const list = routes.find((route) => route.operation === 'list' && route.path === collection);
    assert(list !== undefined, 'objects that grant policies must have a list route');
    const kind = engineKind === 'token' ? 'token-role' : (kindsByCollection[collection] ?? 'role');
    return [{ kind, list, read, parameter, policyFields }];
  });
}

/** Yields the names of a list route, page by page. */
export async function* iterateNames(
  runtime: EngineRunner,
  call: Requester,
  mount: ResolvedMount,
  list: EngineRoute | undefined,
): AsyncGenerator<string> {
  if (list === undefined) return yield '';
  let names: readonly string[] = [];
  do {
    const data: JsonObject = { after: names.at(-1) ?? '', limit: namesPerPage };
    names = toStrings((await readAsServer(runtime, call, { mount, route: list, parameters: {}, data }))?.['keys']);
    yield* names;
  } while ('after' in list.fields && names.length === namesPerPage);
}

async function readGrant(
  runtime: EngineRunner,
  requester: Requester,
  { mount, kind, list, read, parameter, policyFields }: GrantSource & { readonly mount: ResolvedMount },
  name: string,
): Promise<Grant | undefined> {
  const data = await readAsServer(runtime, requester, { mount, route: read, parameters: { [parameter]: name } });
  if (data === undefined) return undefined;
  // No role or login issues a root token.
  const named = policyFields
    .flatMap((field) => listPolicyNames(data[field]))
    .filter((policy) => policy !== rootPolicyName);
  const templates = named.filter((policy) => policy.includes('{{'));
  return {
    // GitHub's default user stands for every user.
    kind: list?.path === 'map/users' && name.toLowerCase() === 'default' ? 'group' : kind,
    mount: mount.view,
    inventory: mount.engine.inventory,
    name,
    path: mount.view.path + (list === undefined ? read.path : `${list.path}/${name}`),
    policies: [...new Set(named.filter((policy) => !policy.includes('{{')))].sort(),
    policyGlobs: [
      ...templates.map((template) => template.replaceAll(/\{\{[^}]*\}\}/g, '*')),
      ...toStrings(data['allowed_policies_glob']),
    ],
    addsDefault:
      data['token_no_default_policy'] === false && !toStrings(data['disallowed_policies']).includes('default'),
    data,
  };
}

function toStrings(value: Json | undefined): readonly string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}
