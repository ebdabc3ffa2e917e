import { describeRolloutChange, listRolloutChanges } from '@lockstep/reports/rollout-changes';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import { formatCount, formatLines } from '../access/report-text.ts';

const namedHostsMax = 10;

/**
 * Formats a rollout's state, what it changes, and how to end a halt.
 *
 * @param hostDetails - Where the reader finds the state of each host.
 */
export function formatRollout(
  name: string,
  rollout: RolloutStatus,
  hostDetails = `lockstep service status ${name}`,
): string {
  const { state, halt, skipped = [] } = rollout;
  if (state === 'none')
    return formatLines([
      `${name} has no rollout, because no agent delivers it with a reload command. Its changes get no trial.`,
      "To try each change, add reload and health to the service in its hosts' agent.yaml, and reload the agents.",
      'See docs/services/change-a-secret.md. For pods and lockstep run, use lockstep access outdated --wait instead.',
    ]);
  const changes = listRolloutChanges(rollout);
  const undo = changes.map(
    ({ path, from }) => `lockstep ${path === undefined ? 'service' : 'kv'} rollback --version=${from} ${path ?? name}`,
  );
  const remedies = [
    `Correct the change, or roll it back: ${undo.join('; ') || 'see lockstep kv rollback and lockstep service rollback'}`,
    `To deliver it to all hosts at once: lockstep service rollout --now ${name}`,
  ];
  return formatLines([
    `The rollout of ${name} is ${state.replace('-', ' ')}.`,
    halt === null ? '' : `Failed:   ${halt.host}: ${halt.reason}`,
    ...changes.map((change) => `Change:   ${describeRolloutChange(change)}`),
    formatHosts('Updated: ', rollout.updated),
    formatHosts(
      'Updating:',
      rollout.updating.filter((host) => host !== halt?.host),
    ),
    formatHosts('Waiting: ', rollout.waiting),
    formatHosts('Skipped: ', skipped),
    skipped.length === 0
      ? ''
      : `The rollout does not wait for ${formatCount(skipped.length, 'silent host')}. A skipped host that still runs has the earlier values until it reports again.`,
    rollout.has_all_hosts ? '' : 'Not all hosts were read, so others may be waiting.',
    halt === null && rollout.updating.length === 0 && rollout.waiting.length > 0
      ? `If a host keeps waiting for over a minute, its agent may be down or unable to read a secret. See ${hostDetails}`
      : '',
    ...(halt === null ? [] : remedies),
  ]);
}

function formatHosts(label: string, hosts: readonly string[]): string {
  const rest = hosts.length > namedHostsMax ? ` and ${hosts.length - namedHostsMax} more` : '';
  return hosts.length === 0 ? '' : `${label} ${hosts.slice(0, namedHostsMax).join(', ')}${rest}`;
}
