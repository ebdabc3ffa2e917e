import { findHostEntityId, hostPrefix, readHost } from '@lockstep/auth/identity/hosts/records';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { type AccessNode, buildRequestEdge, type EdgeContext, type EdgeSupplier } from '../../request/access-edges.ts';
import { getScanState } from '../inventory/credentials.ts';
import { hasSecretId } from './secret-ids.ts';
import { appRoleMount, spiffeMount } from '@lockstep/service/names';
import { readHostGroup } from '../../apply/services/records.ts';
import { findTarget, readAsServer } from '../../request/nested-requests.ts';
import { findStoredEdits, listDerivedPaths } from '../services/derived-objects.ts';

/** Leads from each host to its entity and its group. A host depends on that entity, and on its secret ID. */
export const hostEdges: EdgeSupplier = {
  kinds: ['logs-in-as', 'member-of', 'depends-on'],
  async *list({ runtime }, scope) {
    const state = getScanState(runtime, scope.mounts.identity);
    for await (const key of scanKeys(state, hostPrefix)) {
      const host = readHost(state, key.slice(hostPrefix.length));
      if (host === undefined) continue;
      const from = { kind: 'host', scope, name: host.name } as const;
      const entity = { kind: 'entity', scope, name: findHostEntityId(state, host) } as const;
      const condition = hasSecretId(runtime, scope, host) ? undefined : 'the host gets a new secret ID';
      yield { kind: 'logs-in-as', from, to: entity, condition };
      yield { kind: 'depends-on', from, to: entity };
      yield { kind: 'depends-on', from, to: { kind: 'secret-id', scope, name: host.secretIdAccessor } };
      yield { kind: 'member-of', from, to: { kind: 'host-group', scope, name: host.group } };
    }
  },
};

export const invitationEdges: EdgeSupplier = {
  kinds: ['can-issue'],
  async *listTo(context, to) {
    if (to.kind === 'host-group') {
      const path = `sys/hosts/groups/${to.name}/invite`;
      const condition = (await isGroupEdited(context, to))
        ? "the changes to the group's roles and mounts allow an invitation"
        : undefined;
      yield buildRequestEdge({ kind: 'can-issue', path, action: 'invite a host to', condition }, to);
    }
  },
};

/** Reports whether a derived object of a host group was moved, deleted, or edited by more than a restriction. */
async function isGroupEdited({ runtime, requester }: EdgeContext, { scope, name }: AccessNode): Promise<boolean> {
  for (const reference of readHostGroup(getScanState(runtime, scope.mounts.service), name)?.derived ?? []) {
    const [path = ''] = listDerivedPaths(runtime, scope, [reference]);
    if (!['sys/', appRoleMount, spiffeMount].some((mount) => path === mount + reference.path)) return true;
    const target = findTarget(runtime, scope, 'read', path);
    const edits = findStoredEdits(reference, target && (await readAsServer(runtime, requester, target)));
    if (edits.isDeleted || edits.otherFields.length > 0) return true;
  }
  return false;
}
