// A client without `sudo` sees the paths, entities, groups, roles and policies that it can read, and no credentials. A
// hidden object is in no total, and gives the same error as a missing one. A step is shown only if its request and both
// of its principals are. Someone in a team also sees its people and machines (`team-visibility.ts`).
import type { ObjectReference } from '@lockstep/reports/access-reports';
import type { Call, Capability } from '@lockstep/contract/engine';
import { type NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { getEffectiveCapabilities } from '@lockstep/policy/policy-path';
import { clusterMounts } from '@lockstep/storage/mounts';
import {
  findValidToken,
  type Permissions,
  resolveCurrentPermissions,
} from '../../../../request/authorize/authenticate.ts';
import type { Authorizer } from '../../../../request/runtime-interfaces.ts';
import { canonicalizePath } from '../../../../request/routing/canonicalize.ts';
import { isWithin, listEnclosingTenants, readScope, type Scope } from '../../../../request/scope.ts';
import { TeamVisibility } from './team-visibility.ts';

/**
 * Decides what the client of a report may learn. `sudo` on the report's route in a namespace reveals that namespace and
 * its descendants. Otherwise the client sees only the paths and objects that it can read.
 */
export class Visibility {
  readonly #runtime: Authorizer;
  readonly #call: Call;
  readonly #permissions = new Map<NamespaceId, Permissions | undefined>();
  readonly #teams = new Map<NamespaceId, TeamVisibility>();
  /** The outermost namespace in which the client has `sudo` on the route. */
  readonly #sudoNamespace: NamespaceId | undefined;

  /** @param routePath - Undefined outside a report, where `sudo` reveals nothing. */
  constructor(runtime: Authorizer, call: Call, routePath: string | undefined, showsNamespace = false) {
    this.#runtime = runtime;
    this.#call = call;
    const { id, ancestors } = call.namespace;
    this.#sudoNamespace =
      routePath !== undefined && (showsNamespace || call.caller?.hasSudo === true)
        ? (ancestors.find((ancestor) => this.#allows(readScope(runtime, ancestor), routePath, 'sudo')) ?? id)
        : undefined;
  }

  /**
   * A note on what the report may omit. It depends only on the client, so it does not reveal whether anything was
   * omitted.
   */
  get restriction(): string | undefined {
    if (this.#sudoNamespace === undefined) return 'Without sudo, this report omits what you cannot read.';
    return this.#sudoNamespace === rootNamespace
      ? undefined
      : 'This report omits the callers and policies of ancestor namespaces.';
  }

  /** The outermost namespace that the client sees completely, or else that of the request. */
  get top(): Scope {
    return readScope(this.#runtime, this.#sudoNamespace ?? this.#call.namespace.id);
  }

  showsAll(scope: Scope): boolean {
    return this.#sudoNamespace !== undefined && isWithin(scope, this.#sudoNamespace);
  }

  showsPath(scope: Scope, path: string): boolean {
    return this.showsAll(scope) || this.#allows(scope, path, 'read');
  }

  /** Reports whether a path belongs to an environment that the client may use through its team. */
  isOfOwnEnvironment(scope: Scope, path: string): boolean {
    return this.#getTeams(scope).hasPath(path);
  }

  /**
   * Reports whether a change may be evaluated. The errors of an identity's write reveal other names, so reading is not
   * enough.
   */
  showsChange(scope: Scope, path: string, operation: 'write' | 'delete'): boolean {
    if (this.showsAll(scope) || this.#allows(scope, path, operation === 'write' ? 'update' : 'delete')) return true;
    return (operation === 'delete' || !path.startsWith('identity/')) && this.showsPath(scope, path);
  }

  /**
   * Returns a reference to an object, or null if the client may not see it. Reports build no reference in another way.
   *
   * @param namedAt - Other paths whose responses name the object.
   */
  reveal(
    scope: Scope,
    { kind, name, path }: Omit<ObjectReference, 'namespace'>,
    namedAt: readonly string[] = [],
  ): ObjectReference | null {
    const isShown =
      kind === 'token' || kind === 'secret-id'
        ? this.showsAll(scope)
        : [path, ...namedAt].some((one) => this.showsPath(scope, one)) ||
          ((kind === 'entity' || kind === 'group') && this.showsPath(scope, `identity/${kind}/name/${name}`)) ||
          this.#getTeams(scope).shows({ kind, name, path });
    return isShown ? { kind, namespace: scope.path, name, path } : null;
  }

  /** Reports whether the client's own policies give it a capability. */
  #allows(scope: Scope, path: string, capability: Capability): boolean {
    const acl = this.#getPermissions(scope)?.acl;
    const isGranted = (name: string): boolean => name === capability || name === 'root';
    // This check avoids the route lookup for most paths.
    if (acl?.capabilities(path).some(isGranted) !== true) return false;
    return getEffectiveCapabilities(acl, canonicalizePath(this.#runtime, scope, path)).some(isGranted);
  }

  #getTeams(scope: Scope): TeamVisibility {
    return this.#teams.getOrInsertComputed(
      scope.id,
      () => new TeamVisibility(this.#runtime, scope, this.#getPermissions(scope)),
    );
  }

  #getPermissions(scope: Scope): Permissions | undefined {
    return this.#permissions.getOrInsertComputed(scope.id, () => this.#resolvePermissions(scope));
  }

  #resolvePermissions(scope: Scope): Permissions | undefined {
    const namespaces = this.#runtime.state(clusterMounts.namespace);
    if (listEnclosingTenants(scope).some((id) => readNamespace(namespaces, id)?.lock !== undefined)) return undefined;
    const { presentedToken, now } = this.#call;
    const token = presentedToken && findValidToken(this.#runtime, presentedToken, now);
    return token && resolveCurrentPermissions(this.#runtime, token, scope, now);
  }
}
