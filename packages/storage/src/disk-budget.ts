import { LockstepError } from '@lockstep/contract/errors';
import type { LogSpaceLimits, LogSpaceUsage } from '@lockstep/core/state/compaction';

/** Size of the applied entries that a node retains however little disk space it has. */
const retainedLogBytesMin = 32 * 1024 * 1024;
/**
 * Bulk writers stop this far above the disk-full threshold, as a fraction of it, so that their writes in flight do not
 * make the node refuse client writes.
 */
const bulkWriteMarginRatio = 1 / 16;
/**
 * Size of the log that a node retains even for a small state, if it has the space. It covers a restart of one or two
 * minutes at the highest measured write rate.
 */
const wantedLogBytesMin = 512 * 1024 * 1024;
/** Share of the spare disk space that the retained log may use. The rest lets writers start before the log shrinks. */
const retainedLogSpaceRatio = 1 / 3;
/** Share of the spare disk space that the log may use while a snapshot transfer holds it. */
const heldLogSpaceRatio = 3 / 4;

/** A part of the data directory that may have its own file system. `data` is the directory itself. */
export type DiskArea = 'data' | 'state' | 'log' | 'restores';

/** The free space of one file system. */
export interface FileSystemSpace {
  readonly areas: readonly DiskArea[];
  readonly freeBytes: number;
  /** Space that the state's largest compaction needs, if the state is on this file system. */
  readonly compactionBytes?: number;
}

/** Disk space that is set aside for one operation. The owner must release it. */
export interface DiskReservation extends Disposable {
  /**
   * Aborts with a `disk-full` error shortly before the free space falls to `stop_free_bytes`, whoever used the space.
   * The owner must then stop writing and delete its partial output.
   */
  readonly signal: AbortSignal;
  /**
   * Changes the total size, including the bytes already written.
   *
   * @throws {LockstepError} `disk-full` if an increase does not fit. The size is then unchanged.
   */
  readonly resize: (bytes: number) => void;
  /** Records that `bytes` more bytes are on disk, so that they are not counted twice. May abort `signal`. */
  readonly recordWritten: (bytes: number) => void;
  /** Ends the reservation. Later calls do nothing. */
  readonly release: () => void;
}

type TrackedFileSystem = Omit<FileSystemSpace, 'freeBytes'> & { freeBytes: number };

interface Claim {
  readonly purpose: string;
  readonly area: DiskArea;
  readonly controller: AbortController;
  bytes: number;
  writtenBytes: number;
}

/**
 * Divides a node's free disk space among its bulk writers, so that together they leave `stopBytes` free on each file
 * system. The retained log gets a share of the rest, and yields to reservations. Space is unlimited until the first
 * call of `update`.
 */
export class DiskBudget {
  /** Free space that bulk writers must leave, unless a compaction needs more. */
  readonly #floorBytes: number;
  readonly #claims = new Set<Claim>();
  /** The last measurement, less the bytes that were recorded as written since. */
  #fileSystems: TrackedFileSystem[] = [];
  /** Bytes that the log would give up for a reservation. */
  #reclaimableLogBytes = 0;
  #stateBytes = 0;

  /** @param stopBytes - Free space below which the node refuses client writes (`disk.stop_free_bytes`). */
  constructor(stopBytes = 0) {
    this.#floorBytes = Math.ceil(stopBytes * (1 + bulkWriteMarginRatio));
  }

  /**
   * Sets space aside before a bulk write.
   *
   * @param purpose - A noun phrase for error messages, such as "a snapshot from node 2".
   * @throws {LockstepError} `disk-full` if the space is not available.
   */
  reserve(purpose: string, bytes: number, area: DiskArea = 'state'): DiskReservation {
    const claim: Claim = { purpose, area, controller: new AbortController(), bytes, writtenBytes: 0 };
    this.#requireSpace(claim, bytes);
    this.#claims.add(claim);
    const release = (): void => void this.#claims.delete(claim);
    return {
      signal: claim.controller.signal,
      resize: (total) => {
        if (total > Math.max(claim.bytes, claim.writtenBytes)) this.#requireSpace(claim, total - claim.writtenBytes);
        claim.bytes = total;
      },
      recordWritten: (written) => {
        claim.writtenBytes += written;
        const fileSystem = this.#findFileSystem(area);
        if (fileSystem !== undefined) fileSystem.freeBytes -= written;
        this.#abortAtFloor();
      },
      release,
      [Symbol.dispose]: release,
    };
  }

  /** Bytes that are reserved and not yet written, on all file systems. */
  get reservedBytes(): number {
    return sumUnwrittenBytes([...this.#claims]);
  }

  /** Size of the state on disk at the last measurement. */
  get stateBytes(): number {
    return this.#stateBytes;
  }

  /** Records the log's disk usage, and returns its share of the space that is neither reserved nor must stay free. */
  planLogSpace({ sizeBytes, reclaimableBytes }: LogSpaceUsage): LogSpaceLimits {
    this.#reclaimableLogBytes = Math.max(0, Math.min(reclaimableBytes, sizeBytes - retainedLogBytesMin));
    const fileSystem = this.#findFileSystem('log');
    const areas = fileSystem?.areas ?? [];
    const freeBytes = fileSystem?.freeBytes ?? Number.POSITIVE_INFINITY;
    const reservedBytes = sumUnwrittenBytes([...this.#claims].filter(({ area }) => areas.includes(area)));
    const spareBytes = freeBytes + sizeBytes - this.#getFloorBytes('log') - reservedBytes;
    // A log that is larger than the state is not worth keeping, because a snapshot is then cheaper to send.
    const wantedBytes = Math.max(wantedLogBytesMin, this.#stateBytes);
    return {
      retainedBytes: Math.max(retainedLogBytesMin, Math.min(wantedBytes, spareBytes * retainedLogSpaceRatio)),
      bytesMax: Math.max(retainedLogBytesMin, spareBytes * heldLogSpaceRatio),
    };
  }

  /** Records a measurement, and aborts the reservations on each file system that is almost full. */
  update(fileSystems: readonly FileSystemSpace[], stateBytes = 0): void {
    this.#stateBytes = stateBytes;
    this.#fileSystems = fileSystems.map((fileSystem) => ({ ...fileSystem }));
    this.#abortAtFloor();
  }

  #findFileSystem(area: DiskArea): TrackedFileSystem | undefined {
    return this.#fileSystems.find(({ areas }) => areas.includes(area));
  }

  #getFloorBytes(area: DiskArea): number {
    return Math.max(this.#floorBytes, this.#findFileSystem(area)?.compactionBytes ?? 0);
  }

  #requireSpace(claim: Claim, neededBytes: number): void {
    const floorBytes = this.#getFloorBytes(claim.area);
    const fileSystem = this.#findFileSystem(claim.area);
    if (fileSystem === undefined) return;
    const others = [...this.#claims].filter((other) => other !== claim && fileSystem.areas.includes(other.area));
    const reservedBytes = sumUnwrittenBytes(others);
    const reclaimableBytes = fileSystem.areas.includes('log') ? this.#reclaimableLogBytes : 0;
    const availableBytes = fileSystem.freeBytes + reclaimableBytes - floorBytes - reservedBytes;
    if (neededBytes <= availableBytes) return;

    const reserved = reservedBytes === 0 ? '' : ` and ${formatSize(reservedBytes)} are reserved for other operations`;
    throw new LockstepError(
      'disk-full',
      `not enough disk space for ${claim.purpose}: ` +
        `it needs ${formatSize(neededBytes)}, and this node has ${formatSize(fileSystem.freeBytes)} free, ` +
        `of which ${formatSize(floorBytes)} must stay free${reserved}; ${describeRemedy(claim.area)}`,
    );
  }

  /** Aborts each reservation whose file system has less free space than bulk writers must leave. */
  #abortAtFloor(): void {
    for (const { purpose, area, controller } of this.#claims) {
      const freeBytes = this.#findFileSystem(area)?.freeBytes ?? Number.POSITIVE_INFINITY;
      const floorBytes = this.#getFloorBytes(area);
      if (freeBytes >= floorBytes || controller.signal.aborted) continue;
      controller.abort(
        new LockstepError(
          'disk-full',
          `not enough disk space to continue with ${purpose}: this node has ${formatSize(freeBytes)} free, ` +
            `and ${formatSize(floorBytes)} must stay free; ${describeRemedy(area)}`,
        ),
      );
    }
  }
}

function sumUnwrittenBytes(claims: readonly Claim[]): number {
  return claims.reduce((sum, { bytes, writtenBytes }) => sum + Math.max(0, bytes - writtenBytes), 0);
}

function describeRemedy(area: DiskArea): string {
  return `free space on the volume of its ${area} directory, or enlarge the volume`;
}

function formatSize(bytes: number): string {
  return `${Math.ceil(Math.max(0, bytes) / (1024 * 1024))} MiB`;
}
