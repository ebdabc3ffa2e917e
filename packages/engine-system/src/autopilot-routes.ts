import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField } from '@lockstep/contract/fields';
import { formatGoDuration } from '@lockstep/contract/duration';
import type { JsonObject } from '@lockstep/contract/json';
import { readAutopilotSettings } from './cluster-state.ts';
import type { AutopilotSettings, SystemFact } from './facts.generated.ts';

/**
 * Minimum `last_contact_threshold` for autopilot. Members report once a second, so a lower threshold would mark all of
 * them unhealthy.
 */
const lastContactThresholdSecondsMin = 1;
/**
 * Minimum `dead_server_last_contact_threshold`, as in Vault. It is long enough that autopilot does not remove a member
 * that is only restarting.
 */
const deadServerThresholdSecondsMin = 60;
/**
 * Lowest `min_quorum` allowed when dead server cleanup is enabled, as in Vault. Three voters can tolerate one failure.
 */
const autopilotMinQuorumLowerBound = 3;
/** Upper bound of autopilot's `min_quorum` setting, equal to the maximum number of cluster members. */
export const autopilotMinQuorumUpperBound = 256;

const route = createRouteFactory<SystemFact>();

interface SettingsRequest {
  readonly cleanup_dead_servers: boolean | undefined;
  readonly dead_server_last_contact_threshold: number | undefined;
  readonly last_contact_threshold: number | undefined;
  readonly max_trailing_logs: number | undefined;
  readonly min_quorum: number | undefined;
  readonly server_stabilization_time: number | undefined;
  readonly disable_upgrade_migration: boolean | undefined;
}

/** Vault-compatible routes for the autopilot configuration. The server implements the route for member health. */
export const autopilotRoutes: readonly Route<SystemFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'storage/raft/autopilot/configuration',
    summary: 'Read the autopilot configuration',
    fields: {},
    handle: (call) => ({ reply: { data: formatSettings(readAutopilotSettings(call.state)) } }),
  }),
  route.reviewed({
    operation: 'write',
    path: 'storage/raft/autopilot/configuration',
    summary: 'Update the autopilot configuration; omitted fields are unchanged',
    needsSudo: true,
    fields: {
      cleanup_dead_servers: booleanField({ description: 'Remove dead members automatically' }),
      dead_server_last_contact_threshold: durationField({
        description: 'Time without contact after which a member is considered dead',
      }),
      last_contact_threshold: durationField({
        description: 'Time without contact after which a member is considered unhealthy',
      }),
      max_trailing_logs: integerField({
        description: 'Maximum number of log entries that a healthy member may lag behind',
        min: 1,
      }),
      min_quorum: integerField({ description: 'Minimum number of voters to keep', max: autopilotMinQuorumUpperBound }),
      server_stabilization_time: durationField({
        description: 'Time that a learner must stay healthy before it is promoted',
      }),
      disable_upgrade_migration: booleanField({
        display: 'hidden',
        description: 'Not supported: there is no upgrade migration',
      }),
    },
    handle: configure,
  }),
];

function configure(call: Call, given: SettingsRequest): Decision<SystemFact> {
  if (given.disable_upgrade_migration !== undefined)
    throw fieldError('disable_upgrade_migration', 'is not supported: there is no upgrade migration');
  const before = readAutopilotSettings(call.state);
  const after: AutopilotSettings = {
    cleansUpDeadServers: given.cleanup_dead_servers ?? before.cleansUpDeadServers,
    deadServerLastContactSeconds: given.dead_server_last_contact_threshold ?? before.deadServerLastContactSeconds,
    lastContactSeconds: given.last_contact_threshold ?? before.lastContactSeconds,
    maxTrailingLogs: given.max_trailing_logs ?? before.maxTrailingLogs,
    minQuorum: given.min_quorum ?? before.minQuorum,
    serverStabilizationSeconds: given.server_stabilization_time ?? before.serverStabilizationSeconds,
  };
  validateSettings(after);
  if (Object.values(given).every((value) => value === undefined)) return { reply: {} };
  return { facts: [{ type: 'autopilotConfigured', ...after }], reply: {} };
}

function validateSettings(settings: AutopilotSettings): void {
  const { cleansUpDeadServers, deadServerLastContactSeconds, lastContactSeconds, minQuorum } = settings;
  if (lastContactSeconds < lastContactThresholdSecondsMin)
    throw fieldError('last_contact_threshold', `must be at least ${formatGoDuration(lastContactThresholdSecondsMin)}`);
  if (deadServerLastContactSeconds < deadServerThresholdSecondsMin)
    throw fieldError(
      'dead_server_last_contact_threshold',
      `must be at least ${formatGoDuration(deadServerThresholdSecondsMin)}`,
    );
  if (deadServerLastContactSeconds < lastContactSeconds)
    throw fieldError(
      'dead_server_last_contact_threshold',
      `must be at least last_contact_threshold, which is ${formatGoDuration(lastContactSeconds)}`,
    );
  if (cleansUpDeadServers && minQuorum < autopilotMinQuorumLowerBound)
    throw fieldError(
      'min_quorum',
      `must be at least ${autopilotMinQuorumLowerBound} when cleanup_dead_servers is set, not ${minQuorum}`,
    );
}

/** Formats the settings as in Vault's response. */
function formatSettings(settings: AutopilotSettings): JsonObject {
  return {
    cleanup_dead_servers: settings.cleansUpDeadServers,
    dead_server_last_contact_threshold: formatGoDuration(settings.deadServerLastContactSeconds),
    last_contact_threshold: formatGoDuration(settings.lastContactSeconds),
    max_trailing_logs: settings.maxTrailingLogs,
    min_quorum: settings.minQuorum,
    server_stabilization_time: formatGoDuration(settings.serverStabilizationSeconds),
  };
}
