import type { LogFields, Logger } from './log.ts';
import type { LogLevel } from './log-levels.ts';

/** Levels of the events that `core` reports. All others are routine, and are logged at `info`. */
const levelsByEvent: ReadonlyMap<string, LogLevel> = new Map([
  ['disk-mismatch', 'error'],
  ['excluded', 'error'],
  ['outdated-build', 'error'],
  ['peer-outdated', 'error'],
  ['peer-rolled-back', 'error'],
  ['protocol-violation', 'error'],
  ['quarantined', 'error'],
  ['snapshot-refused', 'error'],
  ['state-differs', 'error'],
  ['clock-skewed', 'warn'],
  ['disk-space-unknown', 'warn'],
  ['disk-stalled', 'warn'],
  ['peer-dropping', 'warn'],
  ['peer-refused', 'warn'],
  ['refused-by-member', 'warn'],
  ['state-refetch', 'warn'],
  // Nodes briefly have different keys during a forced restore.
  ['unproven-refusal', 'warn'],
  ['unproven-request', 'warn'],
]);

/** Logs an event of `core` at its level. The field `node` becomes `peer`, because `node` names the logging node. */
export function logConsensusEvent(log: Logger, event: string, { node: peer, ...fields }: LogFields): void {
  log[getLevel(event, fields)](event, { peer, ...fields });
}

function getLevel(event: string, { disk }: LogFields): LogLevel {
  if (event === 'disk-space' && disk !== 'ok') return disk === 'low' ? 'warn' : 'error';
  return levelsByEvent.get(event) ?? 'info';
}
