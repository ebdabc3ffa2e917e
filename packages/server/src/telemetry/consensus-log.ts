import type { LogFields, Logger } from './log.ts';
import type { LogLevel } from './log-levels.ts';

/** Log levels of the consensus layer's events. Events that are not listed are routine, and are logged at `info`. */
const levelsByEvent: ReadonlyMap<string, LogLevel> = new Map([
  ['disk-mismatch', 'error'],
  ['excluded', 'error'],
  ['outdated-build', 'error'],
  ['peer-outdated', 'error'],
  ['peer-rolled-back', 'error'],
  ['quarantined', 'error'],
  ['snapshot-refused', 'error'],
  ['state-differs', 'error'],
  ['clock-skewed', 'warn'],
  ['clock-step-accepted', 'warn'],
  ['clock-stepped', 'warn'],
  ['disk-space-unknown', 'warn'],
  ['disk-stalled', 'warn'],
  ['peer-dropping', 'warn'],
  ['peer-refused', 'warn'],
  ['refused-by-member', 'warn'],
  ['snapshot-outdated', 'warn'],
  ['state-refetch', 'warn'],
  // Only a warning, because nodes briefly have different keys during a forced restore and cannot verify each other's
  // messages.
  ['unproven-refusal', 'warn'],
  ['unproven-request', 'warn'],
  // Only a warning, because a node also rejects the membership changes of a genuine leader that is sealed or has just
  // unsealed. The leader sends them again.
  ['protocol-violation', 'warn'],
]);

/**
 * Logs an event from the consensus layer. Its `node` field is renamed to `peer`, because in log lines `node` identifies
 * the node that wrote the line.
 */
export function logConsensusEvent(log: Logger, event: string, { node: peer, ...fields }: LogFields): void {
  log[getLevel(event, fields)](event, { peer, ...fields });
}

/**
 * Logs an event of the peer transport. A joining node's member list may be older than those of its peers, so it refuses
 * the members that joined after it until it has caught up. That needs no action.
 */
export function logPeerEvent(
  log: Logger,
  { kind, ...fields }: LogFields & { readonly kind: string },
  isJoining: boolean,
): void {
  const { node: peer, ...rest } = fields;
  if (kind === 'refused' && isJoining) log.info('peer-refused', { peer, ...rest });
  else logConsensusEvent(log, `peer-${kind}`, fields);
}

function getLevel(event: string, { disk }: LogFields): LogLevel {
  if (event === 'disk-space' && disk !== 'ok') return disk === 'low' ? 'warn' : 'error';
  return levelsByEvent.get(event) ?? 'info';
}
