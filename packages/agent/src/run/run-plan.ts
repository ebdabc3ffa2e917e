import type { FileSpec, Mapping } from '@lockstep/service/delivery/file-spec';
import type { FileRelay } from '../relay/address.ts';
import type { SourceClient } from '../sources/source.ts';

/** What a run delivers. */
export interface RunPlan {
  readonly mappings: readonly Mapping[];
  /** The files that the run itself writes to `folder`. */
  readonly files: readonly FileSpec[];
  /** The relays of those files, or of the files that an agent or a CSI driver has written. */
  readonly fileRelays: readonly FileRelay[];
  /** The value of `LOCKSTEP_FILES`, if there is one. */
  readonly folder: string | undefined;
}

/**
 * Returns the current plan. With restarts, it is called again in each poll interval.
 *
 * @param openFolder - Returns the run's private folder, and creates it at the first call.
 * @throws {RequestError | MappingError}
 */
export type ReadPlan = (
  client: SourceClient,
  signal: AbortSignal,
  openFolder: () => Promise<string>,
) => Promise<RunPlan>;

export function planVariables(mappings: readonly Mapping[]): RunPlan {
  return { mappings, files: [], fileRelays: [], folder: undefined };
}
