import { LockstepError } from '@lockstep/contract/errors';
import { withoutFaults, type FaultAndLoadConfig } from './swarm.ts';

/** Overrides that reduce a run, to make its trace easier to read. */
export interface FaultAndLoadOverrides {
  /** Faults to disable, from `listFaultNames`. */
  readonly without?: readonly string[];
  readonly clients?: number;
  readonly keys?: number;
}

/** Behaviors that can be disabled in addition to the scheduled fault kinds. */
const optionalBehaviors = ['loss', 'late', 'duplicates', 'reordering', 'membership', 'repeats', 'restores'] as const;

/** Returns all fault and behavior names that `without` accepts. */
export function listFaultNames({ every }: FaultAndLoadConfig): readonly string[] {
  return [...Object.keys(every), ...optionalBehaviors];
}

/** Returns the names of the faults and behaviors enabled in the configuration. */
export function listEnabledFaults(swarm: FaultAndLoadConfig): readonly string[] {
  const before = JSON.stringify(swarm);
  return listFaultNames(swarm).filter(
    (name) => JSON.stringify(simplifyFaultAndLoadConfig(swarm, { without: [name] })) !== before,
  );
}

/** Returns the configuration with the overrides applied. Throws `invalid-input` for an unknown fault name. */
export function simplifyFaultAndLoadConfig(
  swarm: FaultAndLoadConfig,
  { without = [], clients, keys }: FaultAndLoadOverrides,
): FaultAndLoadConfig {
  const names = listFaultNames(swarm);
  const unknownName = without.find((name) => name !== 'all' && !names.includes(name));
  if (unknownName !== undefined)
    throw new LockstepError(
      'invalid-input',
      `--without: unknown name "${unknownName}"; expected ${names.join(', ')} or all`,
    );
  const faultFree = withoutFaults(swarm);
  const isOff = (name: string): boolean => without.includes(name) || without.includes('all');
  const every = Object.entries(swarm.every).map(([kind, ms]) => [kind, isOff(kind) ? 0 : ms] as const);
  return {
    ...swarm,
    every: { ...swarm.every, ...Object.fromEntries(every) },
    lossProbability: isOff('loss') ? faultFree.lossProbability : swarm.lossProbability,
    lateProbability: isOff('late') ? faultFree.lateProbability : swarm.lateProbability,
    duplicateProbability: isOff('duplicates') ? faultFree.duplicateProbability : swarm.duplicateProbability,
    isReordering: !isOff('reordering') && swarm.isReordering,
    membershipMs: isOff('membership') ? 0 : swarm.membershipMs,
    restoreMs: isOff('restores') ? 0 : swarm.restoreMs,
    retryProbability: isOff('repeats') ? 0 : swarm.retryProbability,
    clients: clients ?? swarm.clients,
    keys: keys ?? swarm.keys,
  };
}
