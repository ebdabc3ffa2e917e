import { shell } from '@lockstep/contract/command-line';
import type { RevisionSummary, RolloutStatus } from '@lockstep/reports/rollout-status';
import type { ServiceCheckStep } from '@lockstep/reports/service-reports';
import type { Revision } from '../../../../apply/services/facts.generated.ts';
import { isReadable } from '../rollouts/revisions.ts';
import type { ServiceContext } from './context.ts';
import type { BoundedList, GroupHost } from './instances.ts';
import { fail, warn } from './step.ts';
import { Rollout } from '../rollouts/rollout.ts';

export function openRollout({ runtime, scope, call, service }: ServiceContext): Rollout {
  return new Rollout({ runtime, scope, nowMs: call.now }, service);
}

/** Selects the hosts that take part in rollouts. A silent host may still run the service. */
export function listParticipants(hosts: readonly GroupHost[]): readonly GroupHost[] {
  return hosts.filter(({ state, report }) => report?.revision !== undefined && ['enrolled', 'silent'].includes(state));
}

export function formatRollout(
  { runtime }: ServiceContext,
  rollout: Rollout,
  hosts: BoundedList<GroupHost>,
): RolloutStatus {
  const { newest, starting, good, updating } = rollout;
  const others = listParticipants(hosts.items).filter(({ name }) => !updating.includes(name));
  const { updated = [], outdated = [] } = Object.groupBy(others, ({ report, hasEarlierSecret }) =>
    report?.revision === newest.id && !hasEarlierSecret ? 'updated' : 'outdated',
  );
  // An autoscaler has probably ended a silent machine, unless an outage explains the silence.
  const canSkip = updated.some(({ state }) => state === 'enrolled') && !runtime.features.areHostsReconnecting();
  const { skipped = [], waiting = [] } = Object.groupBy(outdated, (host) =>
    canSkip && host.state === 'silent' && host.self_enrolled === true ? 'skipped' : 'waiting',
  );
  const halt = newest.haltedHost === '' ? null : { host: newest.haltedHost, reason: newest.haltReason };
  const canUndo = good !== undefined && good.id !== starting.id && isReadable(rollout.context, good, good);
  const isOpen = !newest.isGood || updating.length + waiting.length > 0;
  const idleState = rollout.isUsed || updated.length > 0 ? 'complete' : 'none';
  return {
    state: halt === null ? (isOpen ? 'in-progress' : idleState) : 'halted',
    newest: summarize(newest),
    starting: summarize(starting),
    ...(canUndo && { last_good: summarize(good) }),
    halt,
    ...(isOpen && rollout.isPaused && { paused: true }),
    updating,
    updated: updated.map(({ name }) => name),
    waiting: waiting.map(({ name }) => name),
    ...(skipped.length > 0 && { skipped: skipped.map(({ name }) => name) }),
    has_all_hosts: hosts.isComplete,
  };
}

/** Returns a step if a rollout is halted or unfinished. */
export function checkRollout(context: ServiceContext, hosts: BoundedList<GroupHost>): readonly ServiceCheckStep[] {
  const { name, definition } = context.service;
  if (!('hosts' in definition.runs_on)) return [];
  const { state, halt, paused } = formatRollout(context, openRollout(context), hosts);
  const step = { kind: 'rollout', subject: name } as const;
  const command = shell`lockstep service rollout ${name}`;
  if (halt !== null) {
    const nextStep = `correct the change or roll it back; ${command} shows how`;
    return [{ ...step, ...fail(`halted by ${halt.host}: ${halt.reason}`, nextStep) }];
  }
  if (paused === true)
    return [
      {
        ...step,
        ...warn(
          'the hosts keep their values while the cluster is paused',
          'an operator must run lockstep lease resume',
        ),
      },
    ];
  return state === 'in-progress' ? [{ ...step, ...warn('the latest change has not reached every host', command) }] : [];
}

function summarize({ id, version, secrets }: Revision): RevisionSummary {
  return { id, version, secrets: Object.fromEntries(secrets.map((secret) => [secret.path, secret.version])) };
}
