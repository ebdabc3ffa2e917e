import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isObject } from '@lockstep/contract/fields';
import { NodeId } from '@lockstep/contract/ids';
import type { PeerTermAndCommitIndex, PeerTermAndCommitIndexStore } from '@lockstep/core/members/member-reports';
import { replaceFileDurably } from '@lockstep/platform/replace-file';
import { toErrorLogFields, type Logger } from '../telemetry/log.ts';

/**
 * Interval at which a node saves each peer's highest reported log position. Losing the latest positions in a crash is
 * tolerable: they serve only to detect peers whose disks were rolled back.
 */
const peerLogPositionFlushIntervalMs = 5_000;
/** Maximum size of the file that stores each peer's highest log position. Far more than any cluster needs. */
export const peerLogPositionFileBytesMax: number = 1 * 1024 * 1024;

export const peerLogPositionFileName = 'FOOTPRINTS';

/**
 * Persists the durable log position that each peer has reported, so that this node can detect a peer's rolled-back disk
 * even after a restart. A missing or unreadable file is treated as empty.
 */
export class PeerLogPositionFile implements PeerTermAndCommitIndexStore {
  readonly highWaterMarks: ReadonlyMap<NodeId, PeerTermAndCommitIndex>;
  readonly #path: string;
  readonly #log: Logger;
  readonly #newest: Map<NodeId, PeerTermAndCommitIndex>;
  #timer: NodeJS.Timeout | undefined;
  #writing: Promise<void> | undefined;

  constructor(directory: string, log: Logger) {
    this.#path = join(directory, peerLogPositionFileName);
    this.#log = log;
    this.highWaterMarks = readHighWaterMarks(this.#path, log);
    this.#newest = new Map(this.highWaterMarks);
  }

  save(node: NodeId, mark: PeerTermAndCommitIndex): void {
    this.#newest.set(node, mark);
    this.#timer ??= setTimeout(() => this.#write(), peerLogPositionFlushIntervalMs).unref();
  }

  /** Flushes pending changes to disk. */
  async close(): Promise<void> {
    if (this.#timer !== undefined) this.#write();
    await this.#writing;
  }

  #write(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const text = JSON.stringify(Object.fromEntries(this.#newest));
    this.#writing = (this.#writing ?? Promise.resolve())
      .then(() => replaceFileDurably(this.#path, text))
      // This file is best effort. A failing disk is detected when the Raft log is written.
      .catch((cause: unknown) => this.#log.error('high-water-marks-write-failed', toErrorLogFields(cause)));
  }
}

function readHighWaterMarks(path: string, log: Logger): ReadonlyMap<NodeId, PeerTermAndCommitIndex> {
  const marks = new Map<NodeId, PeerTermAndCommitIndex>();
  try {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return marks;
    if (stats.size > peerLogPositionFileBytesMax) throw new Error(`${path} has ${stats.size} bytes`);
    const rows: unknown = JSON.parse(readFileSync(path, 'utf8'));
    if (!isObject(rows)) throw new Error(`${path} is not a JSON object`);
    for (const [node, row] of Object.entries(rows)) marks.set(NodeId(Number(node)), parseHighWaterMark(row, path));
    return marks;
  } catch (cause) {
    log.error('high-water-marks-unreadable', toErrorLogFields(cause));
    return new Map();
  }
}

function parseHighWaterMark(row: unknown, path: string): PeerTermAndCommitIndex {
  const isCount = (value: unknown): value is number =>
    typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
  if (!isObject(row) || !isCount(row['term']) || !isCount(row['floor'])) throw new Error(`${path} has a malformed row`);
  return { term: row['term'], floor: row['floor'] };
}
