import { renameSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * Name of the JSON file that lists the faults to inject into a node. It is next to the node's configuration, and
 * node-faults.ts polls it.
 */
export const faultFileName = 'faults.json';
export const faultFilePollMs = 20;

export type ClockFault =
  | { readonly kind: 'accurate' }
  | { readonly kind: 'off'; readonly byMs: number }
  /** The clock alternates between ahead and behind every `everyMs`. */
  | { readonly kind: 'strobe'; readonly byMs: number; readonly everyMs: number };

export type DiskFault =
  | { readonly kind: 'healthy' }
  /** Writes remain readable, but every fsync fails as with EIO. */
  | { readonly kind: 'failing-sync' }
  /** Every fsync is delayed by `ms`. */
  | { readonly kind: 'slow-sync'; readonly ms: number }
  /** Every fsync blocks until the fault is cleared. */
  | { readonly kind: 'stalled-sync' };

export interface FaultFile {
  readonly clock: ClockFault;
  readonly disk: DiskFault;
  /** The threads in which HMAC-SHA-256 fails. Needs the preload hmac-faults.ts. */
  readonly hmac?: 'failing' | 'failing-in-workers';
}

/** Replaces the fault file atomically, because the node may read it at any time. */
export function writeFaultFile(configFile: string, faults: Partial<FaultFile>): void {
  const file = join(dirname(configFile), faultFileName);
  writeFileSync(`${file}.new`, JSON.stringify({ clock: { kind: 'accurate' }, disk: { kind: 'healthy' }, ...faults }));
  renameSync(`${file}.new`, file);
}
