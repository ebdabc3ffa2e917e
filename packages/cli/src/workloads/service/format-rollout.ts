import { shell } from '@lockstep/contract/command-line';
import { describeRolloutChange, listRolloutChanges } from '@lockstep/reports/rollout-changes';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import { formatCount, formatLines } from '../../access/reports/report-text.ts';

const namedHostsMax = 10;

/**
 * Formats a rollout's state, what it changes, and how to end a halt.
 *
 * @param hostDetails - Where the reader finds the state of each host.
 */
export function formatRollout(
  name: string,
  rollout: RolloutStatus,
  hostDetails = shell`lockstep service status ${name}`,
): string {
  const { state, halt } = rollout;
  if (state === 'none')
    return formatLines([
      `${name} has no rollout, because no agent delivers it with a reload command. Its changes get no trial.`,
      "To try each change, add reload and health to the service in its hosts' agent.yaml, and reload the agents.",
      'See docs/workloads/change-a-secret.md. For pods and lockstep run, use lockstep access outdated --wait instead.',
    ]);
  const omitFailed = (hosts: readonly string[] = []): readonly string[] => hosts.filter((host) => host !== halt?.host);
  const skipped = omitFailed(rollout.skipped);
  const changes = listRolloutChanges(rollout);
  const undo = changes.map(
    ({ path, from }) =>
      shell`lockstep ${path === undefined ? 'service' : 'kv'} rollback --version=${from} ${path ?? name}`,
  );
  const remedies = [
    rollout.starting.id === rollout.newest.id ? '' : 'A host that starts now gets the earlier values.',
    `Correct the change, or roll it back: ${undo.join('; ') || 'see lockstep kv rollback and lockstep service rollback'}`,
    'If the host was at fault, write the same value again. That starts a new rollout.',
    `To deliver it to all hosts at once: ${shell`lockstep service rollout --now ${name}`}`,
  ];
  return formatLines([
    `The rollout of ${name} is ${state.replace('-', ' ')}.`,
    halt === null ? '' : `Failed:   ${halt.host}: ${halt.reason}`,
    ...changes.map((change) => `Change:   ${describeRolloutChange(change)}`),
    formatHosts('Updated: ', rollout.updated),
    formatHosts('Updating:', omitFailed(rollout.updating)),
    formatHosts('Waiting: ', omitFailed(rollout.waiting)),
    formatHosts('Skipped: ', skipped),
    skipped.length === 0
      ? ''
      : `The rollout does not wait for ${formatCount(skipped.length, 'silent host')}. A skipped host that still runs has the earlier values until it reports again.`,
    rollout.has_all_hosts
      ? ''
      : 'Not all hosts were read, so others may be waiting. See the limits in docs/reference/hosts.md',
    rollout.paused === true
      ? 'The cluster is paused after a restore or recovery, so the hosts keep their values until you run: lockstep lease resume'
      : '',
    halt === null && rollout.paused !== true && rollout.updating.length === 0 && rollout.waiting.length > 0
      ? `If a host keeps waiting for over a minute, its agent may be down or unable to read a secret. See ${hostDetails}`
      : '',
    ...(halt === null ? [] : remedies),
  ]);
}

function formatHosts(label: string, hosts: readonly string[]): string {
  const rest = hosts.length > namedHostsMax ? ` and ${hosts.length - namedHostsMax} more` : '';
  return hosts.length === 0 ? '' : `${label} ${hosts.slice(0, namedHostsMax).join(', ')}${rest}`;
}
