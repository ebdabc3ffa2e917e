import { LockstepError } from '@lockstep/contract/errors';
import { healed, type Swarm } from './swarm.ts';

/** Overrides that reduce a run, to make its trace easier to read. */
export interface Simplified {
  /** Faults to disable, from `listFaultNames`. */
  readonly without?: readonly string[];
  readonly clients?: number;
  readonly keys?: number;
}

/** Behaviors that can be disabled in addition to the scheduled fault kinds. */
const others = ['loss', 'late', 'duplicates', 'reordering', 'membership', 'leases', 'repeats', 'restores'] as const;

/** Returns all fault and behavior names that `without` accepts. */
export function troubles({ every }: Swarm): readonly string[] {
  return [...Object.keys(every), ...others];
}

/** Returns the names of the faults and behaviors enabled in the configuration. */
export function active(swarm: Swarm): readonly string[] {
  const before = JSON.stringify(swarm);
  return troubles(swarm).filter((name) => JSON.stringify(simplify(swarm, { without: [name] })) !== before);
}

/** Returns the configuration with the overrides applied. Throws `invalid-input` for an unknown fault name. */
export function simplify(swarm: Swarm, { without = [], clients, keys }: Simplified): Swarm {
  const names = troubles(swarm);
  const stranger = without.find((name) => name !== 'all' && !names.includes(name));
  if (stranger !== undefined)
    throw new LockstepError(
      'invalid-input',
      `--without: unknown name "${stranger}"; expected ${names.join(', ')} or all`,
    );
  const calm = healed(swarm);
  const isOff = (name: string): boolean => without.includes(name) || without.includes('all');
  const every = Object.entries(swarm.every).map(([kind, ms]) => [kind, isOff(kind) ? 0 : ms] as const);
  return {
    ...swarm,
    every: { ...swarm.every, ...Object.fromEntries(every) },
    lossShare: isOff('loss') ? calm.lossShare : swarm.lossShare,
    lateShare: isOff('late') ? calm.lateShare : swarm.lateShare,
    duplicateShare: isOff('duplicates') ? calm.duplicateShare : swarm.duplicateShare,
    isReordering: !isOff('reordering') && swarm.isReordering,
    membershipMs: isOff('membership') ? 0 : swarm.membershipMs,
    restoreMs: isOff('restores') ? 0 : swarm.restoreMs,
    hasLeases: !isOff('leases') && swarm.hasLeases,
    repeatShare: isOff('repeats') ? 0 : swarm.repeatShare,
    clients: clients ?? swarm.clients,
    keys: keys ?? swarm.keys,
  };
}
