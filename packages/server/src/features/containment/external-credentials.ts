// An AWS credential or a plugin's account can log in without a link, and its token can outlast it.
// See "External credentials" in docs/design/containment.md.
import type { Containment, ContainmentItem } from '@lockstep/auth/token/facts.generated';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { pluginEngines } from '../../apply/plugins/engine.ts';
import type { Runtime } from '../../request/runtime.ts';
import type { StateReader } from '../../request/runtime-interfaces.ts';
import { findScope, getRoutingState, getTenantId, isWithin, readScope, type Scope } from '../../request/scope.ts';
import { scanScopes } from '../inventory/credentials.ts';
import { type FlushMembers, readEvidence } from '../inventory/uses/evidence.ts';
import { findOperatorScope } from './authority.ts';
import { createItem, findItemMount } from './items.ts';
import { recordsPerSearchMax } from './limits.ts';
import { findContainmentScope, findEntityCreationMs } from './store.ts';
import { scanUnlinkedLogins } from './unlinked-logins.ts';

/** The paths of the items for the logins in the principal's namespace and its descendants, and for all others. */
const externalLoginPaths = { inside: 'auth/*/login', outside: '(other namespace)/auth/*/login' } as const;

/** The auth methods that may accept a credential from an unknown engine. */
const externalMethods = ['aws', 'cert', 'github', 'jwt', 'kubernetes', 'ldap', 'oidc', 'spiffe'];

export const isExternalLoginItem = ({ kind, path }: ContainmentItem): boolean =>
  kind === 'entity' && path.endsWith(externalLoginPaths.inside);

interface ExternalLoginSearch {
  readonly items: readonly ContainmentItem[];
  /** True if the principal has used an AWS mount. The scan deletes an IAM user, which therefore has no item. */
  readonly hasUsedAws?: boolean;
  readonly flushMembers: FlushMembers;
}

/** Returns an item if a client may have logged in with one of the principal's external credentials. */
export async function findExternalCredentialLogins(
  runtime: Runtime,
  containment: Containment,
  { items, hasUsedAws = false, flushMembers }: ExternalLoginSearch,
): Promise<readonly ContainmentItem[]> {
  const home = findContainmentScope(runtime, containment);
  const sources = await filterExternalCredentials(runtime, items);
  if (home === undefined || (sources.length === 0 && !hasUsedAws)) return [];
  const kinds = new Set((await mapYielding(sources, (item) => listAcceptingMethods(runtime, item))).flat());
  if (hasUsedAws) kinds.add('aws');
  const endsMs = sources.map(({ dismissedMs, validUntilMs }) => validUntilMs || dismissedMs || Infinity);
  const endMs = hasUsedAws ? Infinity : endsMs.reduce((a, b) => Math.max(a, b));
  const [top, flush] = [findOperatorScope(runtime, home, containment), await flushMembers()];
  const found = new Set<boolean>();
  const add = (scope: Scope): unknown => found.add(isWithin(scope, home.id));
  const fromMs = containment.createdMs - runtime.time.offsetMs;
  for (const scopes of [top.ancestors.map((id) => readScope(runtime, id)), scanScopes(runtime, top)])
    for await (const scope of scopes) {
      const gaps = hasAcceptingMount(runtime, scope, kinds) ? readEvidence(runtime, scope, flush).gaps : [];
      if (gaps.some((gap) => gap.toMs >= fromMs && gap.fromMs <= endMs)) add(scope);
    }
  for await (const login of scanUnlinkedLogins(runtime, containment, recordsPerSearchMax)) {
    if (login === 'unknown') {
      found.add(true).add(home.id === rootNamespace);
      break;
    }
    const { caller, tenant, scope, mount } = login;
    // The type of a disabled mount is unknown.
    if (mount !== undefined && mount.engine !== pluginEngines.auth.token && !kinds.has(mount.engine.kind)) continue;
    // Only the top-level ancestor of a deleted namespace is known.
    if (scope === undefined) {
      const isInside = home.id === rootNamespace || tenant === getTenantId(home);
      if (isInside || top.id === rootNamespace) found.add(isInside);
    } else if (isWithin(scope, top.id) || isWithin(top, scope.id)) {
      if (findEntityCreationMs(runtime, scope, caller.entityId) <= endMs) add(scope);
    }
  }
  return [...found].map((isInside) => {
    const [scope, path] = isInside ? [home, externalLoginPaths.inside] : [top, externalLoginPaths.outside];
    return createItem(runtime, { scope, mount: undefined }, { kind: 'entity', path, blockedMs: containment.blockedMs });
  });
}

/** Selects the items that can stand for a credential which an auth method accepts. */
export function filterExternalCredentials(
  runtime: StateReader,
  items: readonly ContainmentItem[],
): Promise<readonly ContainmentItem[]> {
  return filterYielding(items, (item) => listAcceptingMethods(runtime, item).length > 0);
}

/** Lists an item's namespace and its ancestors, if their auth methods may accept its external credential. */
export function listAcceptingNamespaces(runtime: StateReader, item: ContainmentItem): readonly string[] {
  if (isExternalLoginItem(item)) return item.path === externalLoginPaths.outside ? [rootNamespace] : [item.namespace];
  const kinds = new Set(listAcceptingMethods(runtime, item));
  const scope = kinds.size === 0 ? undefined : findScope(runtime, NamespaceId(item.namespace));
  return (scope === undefined ? [] : [...scope.ancestors, scope.id]).filter((id) =>
    hasAcceptingMount(runtime, readScope(runtime, id), kinds),
  );
}

/** Reports whether an ancestor of a namespace has an auth method that may accept a credential from an unknown engine. */
export function hasAcceptingAncestor(runtime: StateReader, { ancestors }: Scope): boolean {
  return ancestors.some((id) => hasAcceptingMount(runtime, readScope(runtime, id), new Set(externalMethods)));
}

function hasAcceptingMount(runtime: StateReader, { mounts }: Scope, kinds: ReadonlySet<string>): boolean {
  return readMountTable(getRoutingState(runtime, mounts)).mounts.some(
    ({ path, kind, plugin }) => path.startsWith('auth/') && (plugin !== undefined || kinds.has(kind)),
  );
}

function listAcceptingMethods(runtime: StateReader, item: ContainmentItem): readonly string[] {
  const { kind, mount, mountPath, path } = item;
  const engine = findItemMount(runtime, mount)?.engine;
  // A forwarded mount can have any engine, and so can one that was deleted after the scan.
  const isUnknown = engine === undefined && kind === 'change' && !/^(?:auth|cubbyhole|sys)\b/.test(mountPath + path);
  if (isUnknown || engine === pluginEngines.secret.token) return externalMethods;
  const isAws = engine === undefined ? ['aws-session', 'static-account'].includes(kind) : engine.kind === 'aws';
  return isAws && engine?.class !== 'auth' ? ['aws'] : [];
}
