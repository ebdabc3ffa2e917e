import type { SimulationResult } from './simulate.ts';

/** A seed that violated an invariant. */
export interface FailedSeed {
  readonly seed: number;
  readonly nodes: number;
  readonly rule: string;
  readonly message: string;
  readonly atMs: number;
}

/** Statistics aggregated over many seeds. */
export interface SimulationTotals {
  readonly passed: number;
  readonly failed: readonly FailedSeed[];
  readonly simulatedMs: number;
  readonly events: number;
  readonly committed: number;
  readonly elections: number;
  readonly crashes: number;
  readonly snapshotsInstalled: number;
  readonly membershipChanges: number;
  readonly writesApplied: number;
  readonly writesUnknown: number;
  readonly reads: number;
}

export const emptySimulationTotals: SimulationTotals = {
  passed: 0,
  failed: [],
  simulatedMs: 0,
  events: 0,
  committed: 0,
  elections: 0,
  crashes: 0,
  snapshotsInstalled: 0,
  membershipChanges: 0,
  writesApplied: 0,
  writesUnknown: 0,
  reads: 0,
};

export function addToTotals(totals: SimulationTotals, result: SimulationResult): SimulationTotals {
  const { seed, nodes, failure, counts } = result;
  return {
    passed: totals.passed + (failure === undefined ? 1 : 0),
    failed: failure === undefined ? totals.failed : [...totals.failed, { seed, nodes, ...failure }],
    simulatedMs: totals.simulatedMs + result.simulatedMs,
    events: totals.events + result.events,
    committed: totals.committed + result.committed,
    elections: totals.elections + result.elections,
    crashes: totals.crashes + result.crashes,
    snapshotsInstalled: totals.snapshotsInstalled + result.snapshotsInstalled,
    membershipChanges: totals.membershipChanges + result.membershipChanges,
    writesApplied: totals.writesApplied + counts.applied,
    writesUnknown: totals.writesUnknown + counts.unknown,
    reads: totals.reads + counts.read,
  };
}
