import { type Route, createRouteFactory } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type LeaderVersion, leaderVersionsCodec, type SystemFact, systemFacts } from './facts.generated.ts';
import { versionHistoryKey } from './keys.ts';

/** Maximum entries in `sys/version-history`. The oldest are dropped. */
export const versionHistoryEntriesMax = 200;

/** Returns the version history, oldest first. */
function readVersions(state: Pick<ReadableState, 'get'>): readonly LeaderVersion[] {
  const stored = state.get(versionHistoryKey);
  return stored === undefined ? [] : leaderVersionsCodec.decode(stored).versions;
}

/**
 * Encodes a log record that adds the leader's software version to the version history. Returns undefined if the history
 * already has that version.
 */
export function buildVersionHistoryFact(state: Pick<ReadableState, 'get'>, version: string): Buffer | undefined {
  if (readVersions(state).some((recorded) => recorded.version === version)) return undefined;
  return systemFacts.encode({ type: 'leaderVersionRecorded', version });
}

/** Appends a version to the history unless it is already recorded. */
export function appendVersionHistory(state: WritableState, entry: LeaderVersion): undefined {
  const recorded = readVersions(state);
  if (recorded.some(({ version }) => version === entry.version)) return;
  state.put(
    versionHistoryKey,
    leaderVersionsCodec.encode({ versions: [...recorded, entry].slice(-versionHistoryEntriesMax) }),
  );
}

const route = createRouteFactory<SystemFact>();

export const versionRoutes: readonly Route<SystemFact>[] = [
  route.harmless({
    operation: 'list',
    path: 'version-history',
    summary: 'List the versions that the cluster has run, with their installation times',
    fields: {},
    handle: (call) => {
      const versions = readVersions(call.state);
      const infos = versions.map(({ version, sinceMs }, at): readonly [string, JsonObject] => [
        version,
        {
          // Lockstep builds record no date, so this field is empty, as in `sys/seal-status`.
          build_date: '',
          previous_version: versions[at - 1]?.version ?? null,
          timestamp_installed: new Date(sinceMs).toISOString(),
        },
      ]);
      return { reply: { data: { keys: versions.map(({ version }) => version), key_info: Object.fromEntries(infos) } } };
    },
  }),
];
