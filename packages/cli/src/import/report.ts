import type { JsonObject } from '@lockstep/client/client';
import { grid } from '../output.ts';
import { findingsMax, progressEveryMs } from './limits.ts';

/**
 * The category of an import finding.
 *
 * - `cannot-move`: the resource is unreadable or unsupported.
 * - `incomplete`: it was imported without some of its data.
 * - `differs`: the source and the target disagree.
 * - `failed`: a server rejected a request.
 * - `lacking`: clients use a path that Lockstep does not support.
 */
export type FindingKind = 'lacking' | 'cannot-move' | 'incomplete' | 'differs' | 'failed';

export interface Finding {
  readonly path: string;
  readonly kind: FindingKind;
  readonly why: string;
}

export interface Tally {
  /** Number of resources written and verified, or that a dry run would write. */
  moved: number;
  /** Number of resources that were already identical on the target. */
  same: number;
}

/** Accumulates the counts and findings of an import. */
export class Report {
  readonly #tallies = new Map<string, Tally>();
  readonly #findings: Finding[] = [];
  readonly #counts: { [kind in FindingKind]: number } = {
    lacking: 0,
    'cannot-move': 0,
    incomplete: 0,
    differs: 0,
    failed: 0,
  };
  readonly #progress: (line: string) => void;
  #toldMs = performance.now();

  constructor(progress: (line: string) => void) {
    this.#progress = progress;
  }

  count(group: string, what: keyof Tally): void {
    const tally = this.#tallies.get(group) ?? { moved: 0, same: 0 };
    this.#tallies.set(group, tally);
    tally[what] += 1;
    if (performance.now() - this.#toldMs < progressEveryMs) return;
    this.#toldMs = performance.now();
    this.#progress(`${group}: ${tally.moved} moved, ${tally.same} the same`);
  }

  find(path: string, kind: FindingKind, why: string): void {
    this.#counts[kind] += 1;
    if (this.#findings.length < findingsMax) this.#findings.push({ path, kind, why });
  }

  /** Drops the failures and differences of a path that is copied again. */
  forget(path: string): void {
    for (const found of this.#findings.filter((one) => one.path === path)) {
      if (found.kind !== 'differs' && found.kind !== 'failed') continue;
      this.#counts[found.kind] -= 1;
      this.#findings.splice(this.#findings.indexOf(found), 1);
    }
  }

  /** The first `findingsMax` findings. */
  get findings(): readonly Finding[] {
    return this.#findings;
  }

  /** True if no resource has to remain on the source. */
  get isAllMoved(): boolean {
    return this.#counts['cannot-move'] === 0;
  }

  /** True if there are no failures or differences. */
  get isWhole(): boolean {
    return this.#counts.failed + this.#counts.differs === 0;
  }

  asJson(isDryRun: boolean): JsonObject {
    return {
      dry_run: isDryRun,
      moved: Object.fromEntries([...this.#tallies].map(([group, { moved, same }]) => [group, { moved, same }])),
      counts: { ...this.#counts },
      findings: this.#findings.map((finding) => ({ ...finding })),
    };
  }

  asText(isDryRun: boolean, words: readonly [toDo: string, done: string] = ['To move', 'Moved']): string {
    const rows = [...this.#tallies].map(([group, { moved, same }]) => [group, String(moved), String(same)]);
    const told = this.#findings.map(({ kind, path, why }) => [kind, path, why]);
    const left = Object.values(this.#counts).reduce((sum, count) => sum + count, 0) - this.#findings.length;
    return [
      grid(['What', words[isDryRun ? 0 : 1], 'Same'], rows),
      told.length === 0 ? '' : `\n${grid(['Finding', 'Path', 'Why'], told)}`,
      left === 0 ? '' : `and ${left} more\n`,
    ].join('');
  }
}
