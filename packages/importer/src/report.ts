import type { JsonObject } from '@lockstep/client/client';
import { formatMultiColumnTable } from '@lockstep/reports/text-table';
import { importReportFindingsMax, importProgressIntervalMs } from './limits.ts';

/**
 * The category of a problem in the import report.
 *
 * - `cannot-move`: the resource is unreadable or unsupported.
 * - `incomplete`: it was imported without some of its data.
 * - `widens`: some tokens gain access.
 * - `deleted`: it was deleted here, as in the source.
 * - `skipped`: the command leaves the mount alone because of its migration state.
 * - `differs`: the source and the target disagree.
 * - `failed`: a server rejected a request.
 * - `unsupported`: clients use a path that Lockstep does not support.
 */
export type ImportFindingKind = (typeof importFindingKinds)[number];
const importFindingKinds = [
  'unsupported',
  'cannot-move',
  'incomplete',
  'widens',
  'deleted',
  'skipped',
  'differs',
  'failed',
] as const;

export interface ImportFinding {
  readonly path: string;
  readonly kind: ImportFindingKind;
  readonly reason: string;
}

/** One row of the import's check. It is also the JSON output. */
export type MountSupport = {
  readonly path: string;
  readonly type: string;
  /** True if this command can import the mount. */
  readonly is_ready: boolean;
  readonly next: string;
} & ({ readonly support: 'built-in' | 'blocked' } | { readonly support: 'plugin'; readonly plugin: PluginChoice });

type PluginChoice = {
  /** The name in the catalog, which is the mount's type. */
  readonly name: string;
  /** Null if the cluster's catalog cannot be read. */
  readonly is_registered: boolean | null;
  /** The registered version that the mount gets. Empty for the catalog's default. */
  readonly version: string;
  readonly source_version: string;
  /** Where an operator gets a build. */
  readonly origin: string;
};

export interface ImportCounts {
  /** Number of resources written and verified, or that a dry run would write. */
  moved: number;
  /** Number of resources that were already identical on the target. */
  same: number;
}

/** Collects the number of imported resources and the problems found during an import. */
export class ImportReport {
  readonly #tallies = new Map<string, ImportCounts>();
  readonly #mounts: MountSupport[] = [];
  readonly #findings: ImportFinding[] = [];
  readonly #counts: { [kind in ImportFindingKind]: number } = {
    unsupported: 0,
    'cannot-move': 0,
    incomplete: 0,
    widens: 0,
    deleted: 0,
    skipped: 0,
    differs: 0,
    failed: 0,
  };
  readonly #checked = new Set<string>();
  readonly #progress: (line: string) => void;
  #lastProgressMs = performance.now();

  constructor(progress: (line: string) => void) {
    this.#progress = progress;
  }

  count(group: string, outcome: keyof ImportCounts, amount = 1): void {
    const tally = this.#tallies.get(group) ?? { moved: 0, same: 0 };
    this.#tallies.set(group, tally);
    tally[outcome] += amount;
    if (performance.now() - this.#lastProgressMs < importProgressIntervalMs) return;
    this.#lastProgressMs = performance.now();
    this.#progress(`${group}: ${tally.moved} moved, ${tally.same} the same`);
  }

  addFinding(path: string, kind: ImportFindingKind, reason: string): void {
    this.#counts[kind] += 1;
    if (this.#findings.length < importReportFindingsMax) this.#findings.push({ path, kind, reason });
  }

  addMount(mount: MountSupport): void {
    this.#mounts.push(mount);
  }

  /** Returns true on the first call for a path, so that a policy that many roles name is checked once. */
  isFirstCheck(path: string): boolean {
    return this.#checked.size < this.#checked.add(path).size;
  }

  /**
   * Returns an empty report for one part of the import. For a child namespace, `prefix` is its name with a trailing
   * slash.
   */
  createChild(prefix: string): ImportReport {
    return new ImportReport((line) => this.#progress(`${prefix}${line}`));
  }

  /** Adds the contents of a child namespace's report, with `prefix` before each path. */
  merge(child: ImportReport, prefix: string): void {
    for (const [group, tally] of child.#tallies) this.#tallies.set(`${prefix}${group}`, tally);
    for (const mount of child.#mounts) this.addMount({ ...mount, path: `${prefix}${mount.path}` });
    for (const kind of importFindingKinds) this.#counts[kind] += child.#counts[kind];
    for (const finding of child.#findings) {
      const path = `${prefix}${finding.path}`;
      // The switches of several mounts each check the policies, and find the same gains.
      if (finding.kind === 'widens' && !this.isFirstCheck(`${path} ${finding.reason}`)) this.#counts.widens -= 1;
      else if (this.#findings.length < importReportFindingsMax) this.#findings.push({ ...finding, path });
    }
  }

  /** Removes the failures and differences recorded for a path. Used when the path is imported again. */
  clearFailures(path: string): void {
    for (const found of this.#findings.filter((item) => item.path === path)) {
      if (found.kind !== 'differs' && found.kind !== 'failed') continue;
      this.#counts[found.kind] -= 1;
      this.#findings.splice(this.#findings.indexOf(found), 1);
    }
  }

  /** Reports whether a failure or difference is recorded for a path, or may be among the unlisted problems. */
  hasFailures(path: string): boolean {
    if (this.isConsistent) return false;
    const isFailure = (item: ImportFinding): boolean => item.path === path && ['differs', 'failed'].includes(item.kind);
    return this.#findings.length === importReportFindingsMax || this.#findings.some(isFailure);
  }

  /** The problems found, limited to the first `importReportFindingsMax`. */
  get findings(): readonly ImportFinding[] {
    return this.#findings;
  }

  /** True if every resource could be imported, so that none has to stay on the source Vault. */
  get isAllMoved(): boolean {
    return this.#counts['cannot-move'] === 0;
  }

  /** True if there are no failures or differences. */
  get isConsistent(): boolean {
    return this.#counts.failed + this.#counts.differs === 0;
  }

  asJson(isDryRun: boolean): JsonObject {
    return {
      dry_run: isDryRun,
      ...(this.#mounts.length === 0 ? {} : { mounts: this.#mounts }),
      moved: Object.fromEntries([...this.#tallies].map(([group, { moved, same }]) => [group, { moved, same }])),
      counts: { ...this.#counts },
      findings: this.#findings.map((finding) => ({ ...finding })),
    };
  }

  asText(
    isDryRun: boolean,
    width?: number,
    headings: readonly [toDo: string, done: string] = ['To move', 'Moved'],
  ): string {
    const rows = [...this.#tallies].map(([group, { moved, same }]) => [group, String(moved), String(same)]);
    const findingRows = this.#findings.map(({ kind, path, reason }) => [kind, path, reason]);
    const left = Object.values(this.#counts).reduce((sum, count) => sum + count, 0) - this.#findings.length;
    const mountRows = this.#mounts.map((mount) => [mount.path, mount.type, describeSupport(mount), mount.next]);
    return [
      mountRows.length === 0
        ? ''
        : `${formatMultiColumnTable(['Mount', 'Type', 'Served by', 'Next step'], mountRows, { width })}\n`,
      formatMultiColumnTable(['What', headings[isDryRun ? 0 : 1], 'Same'], rows),
      findingRows.length === 0 ? '' : `\n${formatMultiColumnTable(['Finding', 'Path', 'Why'], findingRows, { width })}`,
      left === 0 ? '' : `and ${left} more\n`,
    ].join('');
  }
}

function describeSupport(mount: MountSupport): string {
  if (mount.support !== 'plugin') return mount.support;
  const { name, version, is_registered: isRegistered } = mount.plugin;
  const state = isRegistered === null ? 'catalog not readable' : `${isRegistered ? '' : 'not '}registered`;
  return `plugin ${`${name} ${version}`.trim()} (${state})`;
}
