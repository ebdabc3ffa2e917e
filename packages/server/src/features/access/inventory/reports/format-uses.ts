import { readEntity } from '@lockstep/auth/identity/read-identity';
import type { ObjectReference, Page, ReportedCaller, ReportedUse } from '@lockstep/reports/access-reports';
import { NamespaceId } from '@lockstep/contract/ids';
import { mapYielding } from '@lockstep/contract/work-budget';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { hostCallerPrefix } from '../../../../request/inventory/identify-caller.ts';
import { resolveKvPath } from '../../../../request/routing/kv-path.ts';
import { findScope, type Scope } from '../../../../request/scope.ts';
import { findHostCaller } from '../uses/read-uses.ts';
import { formatTime, type ReportContext } from './context.ts';
import { PageCollector } from './pages.ts';
import type { Caller, Use } from './recorded-uses.ts';
import { listLogins, referToEntity, referToPolicy, referToRole } from './references.ts';
import { getServicePath } from '@lockstep/service/names';

/** Collects the uses that the client may see, the latest first. */
export class UseCollector {
  readonly #context: ReportContext;
  readonly #uses: PageCollector<Use>;
  /** The reads of the current path. Those of `lockstep run` are recorded apart, and share a row with the others. */
  readonly #reads = new Map<string, Use>();
  #readPath = '';

  constructor(context: ReportContext) {
    this.#context = context;
    this.#uses = new PageCollector(context.range, ({ lastMs }) => -lastMs);
  }

  /** The uses that are recorded for one path must follow each other, as they do in the state. */
  add(use: Use): void {
    if (!isUseVisible(this.#context, use)) return;
    if (use.capability !== 'read' || use.revision === undefined) return this.#uses.add(use);
    const readPath = use.carriedFrom?.path ?? use.path;
    if (readPath !== this.#readPath) this.#flushReads();
    this.#readPath = readPath;
    const key = `${use.caller.id} ${use.scope.id} ${getReportedPath(use)}`;
    if (use.lastMs >= (this.#reads.get(key)?.lastMs ?? 0)) this.#reads.set(key, use);
  }

  #flushReads(): void {
    for (const use of this.#reads.values()) this.#uses.add(use);
    this.#reads.clear();
  }

  async toPage(): Promise<Page<ReportedUse>> {
    this.#flushReads();
    const { items, total } = this.#uses.toPage();
    return { items: await mapYielding(items, (use) => formatUse(this.#context, use)), total };
  }
}

export function isUseVisible(context: ReportContext, use: Use): boolean {
  return isCallerVisible(context, use.caller) && context.visibility.showsPath(use.scope, getReportedPath(use));
}

function getReportedPath({ path, isMerged, capability }: Use): string {
  return isMerged && capability !== 'login' ? `${path}*` : path;
}

/** Reports whether the client may see a caller's entity, its service, or its role if it has no entity. */
export function isCallerVisible(context: ReportContext, { scope, entityId, role }: Caller): boolean {
  if (context.visibility.showsAll(scope)) return true;
  const login = referToRole(context, scope, role);
  const source = login?.derived_from;
  if (source?.kind === 'service' && context.visibility.showsPath(scope, getServicePath(source.name))) return true;
  return (entityId === '' ? login : referToEntity(context, scope, entityId)) !== null;
}

export function formatUse(context: ReportContext, use: Use): ReportedUse {
  const path = getReportedPath(use);
  const readAt = use.carriedFrom?.path;
  return {
    caller: formatCaller(context, use.caller),
    namespace: use.scope.path,
    path,
    display_path: resolveKvPath(context.runtime, use.scope, path).shortPath,
    capability: use.capability,
    ...(use.eventType === '' ? {} : { event_type: use.eventType }),
    last_used: formatTime(use.lastMs),
    address: use.address,
    is_merged: path !== use.path,
    ...(readAt === undefined ? {} : { read_at: context.visibility.showsPath(use.scope, readAt) ? readAt : '' }),
  };
}

function formatCaller(context: ReportContext, caller: Caller): ReportedCaller {
  const { runtime } = context;
  const { scope, entityId, loginMount } = caller;
  const entity = referToHost(context, scope, entityId);
  const role = referToRole(context, scope, caller.role);
  const logins = listLogins(context, scope, readEntity(runtime.state(scope.mounts.identity), entityId));
  const entityName = entity?.login_name ?? (entity?.name === entityId ? undefined : entity?.name);
  // The hosts of a group share its login name.
  const isHost = role?.derived_from?.kind === 'host group';
  const name = isHost ? entityName : (logins.find(({ mountId }) => mountId === loginMount)?.name ?? entityName);
  const mount = readMountTable(runtime.state(scope.mounts.system)).byId.get(loginMount);
  return {
    id: caller.id,
    namespace: scope.path,
    name: name ?? role?.name ?? caller.displayName,
    entity,
    role,
    auth_mount: loginMount === '' ? 'auth/token/' : (mount?.path ?? ''),
    token_policies: caller.policies.filter((name) => referToPolicy(context, scope, name) !== null),
    hosts: caller.linkedEntities
      .filter(({ isHandedOver }) => !isHandedOver)
      .flatMap((link) => {
        const home = findScope(runtime, NamespaceId(link.namespace));
        return (home && referToHost(context, home, link.entityId)) ?? [];
      }),
  };
}

/** The entity of a removed host is deleted, but the host's caller has its name. */
function referToHost(context: ReportContext, scope: Scope, entityId: string): ObjectReference | null {
  const reference = referToEntity(context, scope, entityId);
  if (reference?.name !== entityId) return reference;
  const name = findHostCaller(context.runtime, scope, entityId)?.displayName ?? '';
  return name.startsWith(hostCallerPrefix) ? { ...reference, login_name: name } : reference;
}
