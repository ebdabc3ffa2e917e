import { hash } from 'node:crypto';
import { problemsListedMax } from './limits.ts';
import { type Line, linesOf, linkOf } from './read-trail.ts';
import { trailStart } from './trail.ts';

export interface TrailProblem {
  readonly file: string;
  readonly line: number;
  readonly problem: string;
}

type Place = Omit<TrailProblem, 'problem'>;

export interface VerifiedRun {
  readonly run: string;
  readonly firstSequence: number;
  readonly lastSequence: number;
  /** Number of lines declared lost by a later line because the sink did not accept them. */
  readonly lost: number;
}

/** The newest line of a hash chain, as recorded in the cluster's state. */
export interface KnownHead {
  readonly node: string;
  readonly device: string;
  readonly run: string;
  readonly sequence: number;
  readonly hash: string;
  readonly time: string;
}

export interface TrailReport {
  readonly lines: number;
  readonly runs: readonly VerifiedRun[];
  /** The node and device that wrote the files. Check this, because another node's files also pass verification. */
  readonly of?: Pick<KnownHead, 'node' | 'device'> | undefined;
  /** The first `problemsListedMax` problems found. */
  readonly problems: readonly TrailProblem[];
  readonly problemCount: number;
}

interface RunState {
  readonly firstSequence: number;
  readonly begun: Place & { readonly time: string };
  /** Whether the run's lines have a prefix. A device prefixes either all of its lines or none. */
  readonly hasPrefix: boolean;
  lastSequence: number;
  lastHash: string;
  lost: number;
  /** Missing sequence ranges that no later line has declared lost. */
  readonly gaps: { from: number; to: number; readonly at: Place }[];
}

/**
 * Verifies the hash chain of audit files: no line may be missing, modified or out of order within a run. Deletion of
 * the oldest files cannot be detected.
 *
 * @param files - Audit files of one device, oldest first.
 * @param heads - Chain heads recorded by the cluster. Required to detect a truncated or fully rewritten log.
 * @throws {LockstepError} `unavailable` if a file cannot be read.
 */
export async function verifyTrail(files: readonly string[], heads?: readonly KnownHead[]): Promise<TrailReport> {
  const verifier = new Verifier(heads);
  for (const file of files) {
    let number = 0;
    for await (const line of linesOf(file)) verifier.line(line, { file, line: ++number });
  }
  return verifier.report();
}

class Verifier {
  readonly #runs = new Map<string, RunState>();
  readonly #problems: TrailProblem[] = [];
  readonly #heads: readonly KnownHead[] | undefined;
  readonly #headOf: ReadonlyMap<string, KnownHead>;
  #problemCount = 0;
  #lines = 0;
  #last: Place = { file: '', line: 0 };

  constructor(heads: readonly KnownHead[] | undefined) {
    this.#heads = heads;
    this.#headOf = new Map((heads ?? []).map((head) => [head.run, head]));
  }

  line(line: Line, at: Place): void {
    this.#lines++;
    this.#last = at;
    if (line.fault !== undefined) return this.#problem(at, line.fault);
    const link = linkOf(line.text);
    if (link === undefined) return this.#problem(at, 'is not an audit line');
    const state = this.#runs.get(link.run);
    const lastHash = hash('sha256', `${line.text}\n`, 'base64url');
    const head = this.#headOf.get(link.run);
    if (head?.sequence === link.sequence && head.hash !== lastHash)
      this.#problem(
        at,
        'does not match the hash recorded by the cluster: the line was modified or the chain was rewritten',
      );
    if (state === undefined) {
      if (link.sequence === 1 && link.previous !== trailStart)
        this.#problem(at, 'is the first line of its run, but has a previous hash');
      // Only the oldest file may start mid-run, because retention deletes its predecessors.
      const mayBegin = link.sequence === 1 || this.#runs.size === 0;
      const begun: RunState = {
        firstSequence: mayBegin ? link.sequence : 1,
        begun: { ...at, time: link.time },
        hasPrefix: line.prefix !== '',
        lastSequence: link.sequence,
        lastHash,
        lost: 0,
        gaps: mayBegin ? [] : [{ from: 1, to: link.sequence - 1, at }],
      };
      this.#runs.set(link.run, begun);
      for (const lost of link.lost) explain(begun, lost);
      return;
    }
    if (state.hasPrefix !== (line.prefix !== ''))
      this.#problem(at, 'has a different prefix from the rest of its run: text was added or removed');
    if (link.sequence <= state.lastSequence)
      return this.#problem(at, `has sequence ${link.sequence} after ${state.lastSequence}`);
    if (link.sequence > state.lastSequence + 1)
      state.gaps.push({ from: state.lastSequence + 1, to: link.sequence - 1, at });
    else if (link.previous !== state.lastHash)
      this.#problem(at, `does not follow line ${state.lastSequence} of its run: that line was modified`);
    state.lastSequence = link.sequence;
    state.lastHash = lastHash;
    for (const lost of link.lost) explain(state, lost);
  }

  report(): TrailReport {
    const runs: VerifiedRun[] = [];
    for (const [run, { firstSequence, lastSequence, lost, gaps }] of this.#runs) {
      for (const { from, to, at } of gaps) this.#problem(at, `follows a gap of ${to - from + 1}: lines ${from} to ${to}`);
      runs.push({ run, firstSequence, lastSequence, lost });
    }
    const of = this.#heads === undefined ? undefined : this.#requireHeads(this.#heads);
    return { lines: this.#lines, runs, of, problems: this.#problems, problemCount: this.#problemCount };
  }

  /**
   * Checks that the files contain every chain head recorded for their device since the oldest file. Returns that
   * device.
   */
  #requireHeads(heads: readonly KnownHead[]): Pick<KnownHead, 'node' | 'device'> | undefined {
    const deviceOf = ({ node, device }: KnownHead): string => `${node} ${device}`;
    const found = heads.filter(({ run }) => this.#runs.has(run));
    if (found.length === 0) {
      const isEmpty = this.#runs.size === 0;
      if (heads.length > 0)
        this.#problem(
          this.#last,
          isEmpty
            ? 'no audit lines found, but the cluster recorded some: check that all files were given'
            : 'and the preceding lines belong to no node known to the cluster',
        );
      return undefined;
    }
    const [device = ''] = [...this.#runs.keys()]
      .flatMap((run) => found.filter((head) => head.run === run))
      .map(deviceOf);
    const known = heads.filter((head) => deviceOf(head) === device);
    // Skip earlier runs, whose files retention may have deleted.
    const first = known.findIndex(({ run }) => this.#runs.has(run));
    for (const head of known.slice(first)) this.#requireHead(head);
    this.#requireOneDevice(heads, { device: known[0], until: known.at(-1)?.time ?? '' });
    return known[0];
  }

  /** Reports runs from other devices or of unknown origin, which an attacker could insert to fake requests. */
  #requireOneDevice(
    heads: readonly KnownHead[],
    { device, until }: { readonly device: KnownHead | undefined; readonly until: string },
  ): void {
    const runs = [...this.#runs];
    const first = runs.findIndex(([run]) => this.#headOf.has(run));
    for (const [run, { begun }] of runs.slice(first)) {
      const head = heads.find((one) => one.run === run);
      if (head !== undefined && (head.node !== device?.node || head.device !== device.device))
        this.#problem(
          begun,
          `belongs to device ${head.device} of node ${head.node}, unlike other lines: verify one device at a time`,
        );
      else if (head === undefined && begun.time < until)
        this.#problem(
          begun,
          `begins run ${run}, which is unknown to the cluster: either the node crashed before reporting it, or it is forged`,
        );
    }
  }

  #requireHead({ node, device, run, sequence, time }: KnownHead): void {
    const lastSequence = this.#runs.get(run)?.lastSequence ?? 0;
    if (lastSequence >= sequence) return;
    const [missing, of] = [sequence - lastSequence, `of run ${run}, device ${device} of node ${node}`];
    const which = `lines ${lastSequence + 1} to ${sequence} ${of}`;
    this.#problem(this.#last, `is the last line, but ${missing} more were written by ${time}: ${which}`);
  }

  #problem(at: Place, problem: string): void {
    this.#problemCount++;
    if (this.#problems.length < problemsListedMax) this.#problems.push({ ...at, problem });
  }
}

/** Removes a range of lines declared lost from the run's gaps. */
function explain(state: RunState, [from, to]: readonly [number, number]): void {
  for (const gap of state.gaps.splice(0)) {
    const [first, last] = [Math.max(from, gap.from), Math.min(to, gap.to)];
    if (first > last) {
      state.gaps.push(gap);
      continue;
    }
    state.lost += last - first + 1;
    if (gap.from < first) state.gaps.push({ ...gap, to: first - 1 });
    if (last < gap.to) state.gaps.push({ ...gap, from: last + 1 });
  }
}
