import {
  enrollmentRulePrefix,
  findHostEntityId,
  hostPrefix,
  readEnrollmentRule,
  readHost,
} from '@lockstep/auth/identity/hosts/records';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { EdgeSupplier } from '../../../request/access-edges.ts';
import { getScanState } from '../../../background/credential-scans.ts';
import { findRuleLogin } from '../../../request/login/enrollment-login.ts';
import { scanGroupHosts } from './read-hosts.ts';
import { hasSecretId } from './secret-ids.ts';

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

/**
 * Leads from a host group to each host that runs its services.
 * The group needs only one, so its list of dependencies omits these.
 */
export const workingHostEdges: EdgeSupplier = {
  kinds: ['depends-on'],
  async *listFrom({ runtime, requester, pace }, from) {
    if (from.kind !== 'host-group') return;
    const call = { namespace: from.scope, now: ('job' in requester ? requester.job : requester).now };
    for await (const { name, state, entity_id: entityId } of scanGroupHosts(runtime, call, from.name)) {
      await pace();
      const condition = state === 'silent' ? 'the host still runs' : undefined;
      if (state === 'enrolled' || state === 'silent')
        yield { kind: 'depends-on', from, to: { ...from, kind: 'host', name }, entityId, condition };
    }
  },
};

/** A host group depends on the role of its enrollment rule, although no token of that role exists. */
export const enrollmentEdges: EdgeSupplier = {
  kinds: ['depends-on'],
  async *list({ runtime }, scope) {
    const state = getScanState(runtime, scope.mounts.identity);
    for await (const key of scanKeys(state, enrollmentRulePrefix)) {
      const rule = readEnrollmentRule(state, key.slice(enrollmentRulePrefix.length));
      const login = rule && findRuleLogin(runtime, scope, rule);
      if (rule === undefined || login === undefined) continue;
      const from = { kind: 'host-group', scope, name: rule.group } as const;
      const to = { kind: 'path', scope, name: login.rolePath } as const;
      yield { kind: 'depends-on', from, to, followsMount: true, isUnrecordedLogin: true };
    }
  },
};
