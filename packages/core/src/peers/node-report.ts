import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { NodeProblem } from '../members/node-problems.ts';
import { clusterMembersMax, regionNameBytesMax } from '../raft/limits.ts';
import { FrameReader } from './frame-reader.ts';
import { FrameWriter } from './frame-writer.ts';

/**
 * Maximum size of a state digest. A digest holds a 256-bit hash and a key version, which need about half of this limit.
 */
export const stateDigestBytesMax = 80;
/** Maximum length of a build's version string, including suffixes. */
const versionStringBytesMax = 64;

/**
 * Free-space level. `low` is a warning, `full` blocks client writes, and `exhausted` blocks all but essential writes.
 */
export type FreeSpaceLevel = 'ok' | 'low' | 'full' | 'exhausted';

/** The side of a snapshot transfer for which a node recently lacked disk space. */
export type SnapshotSpaceShortage = 'sending' | 'receiving';

/** Digest of the state at a log index. Equal states have equal digests on every node. */
export interface StateDigestAtIndex {
  readonly index: number;
  readonly digest: Uint8Array;
}

/**
 * A node's software version. `supportedVersion` is the newest fact version that it supports. It must be at least
 * the version that the cluster uses.
 */
export interface BuildInfo {
  readonly supportedVersion: number;
  /** Human-readable version string. */
  readonly program: string;
}

/** Status that a node sends to its peers every second, when its problems change, and at the start of each stream. */
export interface NodeStatusReport {
  /** Random process id, generated at startup. */
  readonly run: number;
  /** Number of this report. The count restarts with the process. */
  readonly sequence: number;
  /** Raft term that is stored on the node's disk. It never decreases. */
  readonly term: number;
  /** Last durable log index. */
  readonly lastIndex: number;
  /** Highest log index that is both committed and on this node's disk. The log is never truncated below it. */
  readonly floor: number;
  readonly disk: FreeSpaceLevel;
  readonly freeBytes: number;
  /** Free space required to accept client writes. */
  readonly stopBytes: number;
  readonly build: BuildInfo;
  readonly spaceShortage?: SnapshotSpaceShortage | undefined;
  /** The region in the node's configuration. */
  readonly region?: string | undefined;
  readonly problems: readonly NodeProblem[];
  /** The voters in the membership that the node has applied. 0.1.0-rc.2 does not send them. */
  readonly voters?: readonly NodeId[] | undefined;
  /** Latest digest of the node's state, with its log index. Undefined if the node is sealed or has none yet. */
  readonly checkpoint: StateDigestAtIndex | undefined;
}

// report := run:u53 sequence:u53 term:u53 lastIndex:u53 floor:u53 disk:u8 freeBytes:u53 stopBytes:u53 build:bytes
// checkpoint build := supportedVersion:u53 program:str (spaceShortage:u8 (region:str isSealed:u8 (problems:u53
// voters:nodes?)?)?)?, followed by fields that later builds may add An empty region means none.
// Builds without `problems` ignore it, because it is not a valid name.
// checkpoint := 0 | 1 index:u53 digest:bytes
const levels = ['ok', 'low', 'full', 'exhausted'] as const satisfies readonly FreeSpaceLevel[];
const shortages = [undefined, 'sending', 'receiving'] as const;
/** Each problem is the bit at its index, so add new problems only at the end. A reader ignores unknown bits. */
export const problemBits: readonly NodeProblem[] = [
  'fenced',
  'disk-unresponsive',
  'disk-exhausted',
  'disk-full',
  'corrupt',
  'sealed',
  'installing',
  'disk-stalled',
  'disk-slow',
  'removed',
  'catching-up',
  'out-of-contact',
  'audit-failing',
  'requests-failing',
  'certificate-expired',
];

export function listSpaceProblems(level: FreeSpaceLevel): NodeProblem[] {
  return level === 'full' || level === 'exhausted' ? [`disk-${level}`] : [];
}

export function writeNodeReport(writer: FrameWriter, report: NodeStatusReport): void {
  writer.u53('run', report.run);
  writer.u53('sequence', report.sequence);
  writer.u53('term', report.term);
  writer.u53('last index', report.lastIndex);
  writer.u53('floor', report.floor);
  writer.u8(levels.indexOf(report.disk));
  writer.u53('free bytes', report.freeBytes);
  writer.u53('stop bytes', report.stopBytes);
  writer.blob(encodeBuild(report));
  writer.flag(report.checkpoint !== undefined);
  if (report.checkpoint === undefined) return;
  const { index, digest } = report.checkpoint;
  if (digest.length > stateDigestBytesMax)
    throw new LockstepError('too-large', `a digest has at most ${stateDigestBytesMax} bytes, not ${digest.length}`);
  writer.u53('checkpoint', index);
  writer.blob(digest);
}

export function readNodeReport(reader: FrameReader): NodeStatusReport {
  const header = {
    run: reader.u53('run'),
    sequence: reader.u53('sequence'),
    term: reader.u53('term'),
    lastIndex: reader.u53('last index'),
    floor: reader.u53('floor'),
    disk: reader.oneOf('disk level', levels, 0),
    freeBytes: reader.u53('free bytes'),
    stopBytes: reader.u53('stop bytes'),
  };
  return {
    ...header,
    ...decodeBuild(reader.blob('build'), header.disk),
    checkpoint: reader.flag('has checkpoint') ? readCheckpoint(reader) : undefined,
  };
}

function readCheckpoint(reader: FrameReader): StateDigestAtIndex {
  const index = reader.u53('checkpoint');
  // Copy the digest, because it outlives the frame.
  const digest = reader.blob('digest').slice();
  if (digest.length > stateDigestBytesMax)
    throw reader.refusal(`has ${digest.length} digest bytes, at most ${stateDigestBytesMax} are allowed`);
  return { index, digest };
}

function encodeBuild(report: NodeStatusReport): Uint8Array {
  const sizing = new FrameWriter(undefined);
  writeBuild(sizing, report);
  const writer = new FrameWriter(Buffer.alloc(sizing.length));
  writeBuild(writer, report);
  return writer.bytes();
}

function writeBuild(writer: FrameWriter, { build, spaceShortage, region, problems, voters }: NodeStatusReport): void {
  const { supportedVersion, program } = build;
  writer.u53('version', supportedVersion);
  writer.text('program', program, versionStringBytesMax);
  writer.u8(shortages.indexOf(spaceShortage));
  writer.text('region', region ?? '', regionNameBytesMax);
  writer.flag(problems.includes('sealed'));
  const bits = problemBits.reduce((sum, problem, at) => (problems.includes(problem) ? sum | (1 << at) : sum), 0);
  writer.u53('problems', bits);
  if (voters === undefined) return;
  writer.u16(voters.length);
  for (const voter of voters) writer.u53('voter', voter);
}

function decodeBuild(
  bytes: Uint8Array,
  disk: FreeSpaceLevel,
): Pick<NodeStatusReport, 'build' | 'spaceShortage' | 'region' | 'problems' | 'voters'> {
  const reader = new FrameReader(bytes);
  const hasMore = (): boolean => reader.offset < bytes.length;
  const build = { supportedVersion: reader.u53('version'), program: reader.text('program', versionStringBytesMax) };
  const spaceShortage = hasMore() ? shortages[reader.u8('space shortage')] : undefined;
  const region = hasMore() ? reader.text('region', regionNameBytesMax) : '';
  const sealProblems: readonly NodeProblem[] = hasMore() && reader.flag('is sealed') ? ['sealed'] : [];
  const common = { build, ...(spaceShortage !== undefined && { spaceShortage }), ...(region !== '' && { region }) };
  if (!hasMore()) return { ...common, problems: [...listSpaceProblems(disk), ...sealProblems] };
  const bits = reader.u53('problems');
  const problems = problemBits.filter((_, at) => (bits & (1 << at)) !== 0);
  if (!hasMore()) return { ...common, problems };
  return { ...common, problems, voters: reader.nodes('voters', clusterMembersMax) };
}
