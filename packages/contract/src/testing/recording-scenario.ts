import type { Operation, Reply } from '../engine.ts';

/** A request of a recording, sent with the root token. `path` excludes `/v1/`. */
export interface ScenarioRequest {
  readonly operation: Operation;
  readonly path: string;
  readonly data?: { readonly [name: string]: unknown };
}

/**
 * Mounts an engine and makes it record each kind of its facts. `npm run generate -- recording` runs the export
 * `runScenario` of every `recording.fixture.ts` in the packages.
 *
 * @param send - Sends a request, and rejects if it fails.
 * @returns The requests whose responses later versions must reproduce after they replay the log.
 */
export type RecordingScenario = (
  send: (request: ScenarioRequest) => Promise<Reply>,
) => Promise<readonly ScenarioRequest[]>;
