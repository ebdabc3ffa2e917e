import { type Route, routesOf } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState, WritableState } from '@lockstep/contract/state';
import { type LeaderVersion, leaderVersionsCodec, type SystemFact, systemFacts } from './facts.generated.ts';
import { versionsKey } from './keys.ts';
import { versionsRememberedMax } from './limits.ts';

/** Returns the version history, oldest first. */
function readVersions(state: Pick<ReadableState, 'get'>): readonly LeaderVersion[] {
  const stored = state.get(versionsKey);
  return stored === undefined ? [] : leaderVersionsCodec.decode(stored).versions;
}

/** Encodes the fact that adds the leader's version to the history. Returns undefined if it is already recorded. */
export function versionLedFact(state: Pick<ReadableState, 'get'>, version: string): Buffer | undefined {
  if (readVersions(state).some((known) => known.version === version)) return undefined;
  return systemFacts.encode({ type: 'leaderVersionRecorded', version });
}

/** Appends a version to the history unless it is already recorded. */
export function rememberVersion(state: WritableState, led: LeaderVersion): undefined {
  const known = readVersions(state);
  if (known.some(({ version }) => version === led.version)) return;
  state.put(versionsKey, leaderVersionsCodec.encode({ versions: [...known, led].slice(-versionsRememberedMax) }));
}

const route = routesOf<SystemFact>();

export const versionRoutes: readonly Route<SystemFact>[] = [
  route({
    operation: 'list',
    path: 'version-history',
    summary: 'List the versions that the cluster has run, with their installation times',
    fields: {},
    handle: (call) => {
      const versions = readVersions(call.state);
      const infos = versions.map(({ version, sinceMs }, at): readonly [string, JsonObject] => [
        version,
        {
          // As in `sys/seal-status`: builds carry no date.
          build_date: '',
          previous_version: versions[at - 1]?.version ?? null,
          timestamp_installed: new Date(sinceMs).toISOString(),
        },
      ]);
      return { reply: { data: { keys: versions.map(({ version }) => version), key_info: Object.fromEntries(infos) } } };
    },
  }),
];
