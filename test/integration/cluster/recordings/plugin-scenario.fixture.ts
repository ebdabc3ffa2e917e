import { MountId } from '@lockstep/contract/ids';
import { Secret } from '@lockstep/contract/secret';
import { mountRecordCodec, type SystemFact, systemFacts } from '@lockstep/engine-system/facts.generated';
import { type PluginFact, pluginFacts } from '@lockstep/server/apply/plugins/facts.generated';
import { rootNamespaceMounts } from '@lockstep/storage/mounts';

/** Records the facts of a plugin mount directly, because the recording node runs no plugin. */
export async function recordPluginMount(
  record: (mount: MountId, facts: readonly Uint8Array[]) => Promise<unknown>,
): Promise<void> {
  const id = MountId('recorded-plugin');
  const plugin = { name: 'corp', version: 'v1.0.0', backendUuid: 'uuid', reloads: 0, isStandbyWaived: false };
  const file = { command: 'corp', sha256: 'cd'.repeat(32), args: [], env: [] };
  const mount = { id, kind: 'plugin', path: 'auth/corp/', namespace: 'root', accessor: 'auth_corp_00000000', plugin };
  const mounted: readonly SystemFact[] = [
    { type: 'pluginRegistered', engineClass: 'auth', name: 'corp', version: 'v1.0.0', ...file },
    { type: 'pluginRegistered', engineClass: 'secret', name: 'corp', version: 'v1.0.0', ...file },
    { type: 'pluginDeregistered', engineClass: 'secret', name: 'corp', version: 'v1.0.0' },
    { type: 'pluginPinned', engineClass: 'auth', name: 'corp', version: 'v1.0.0' },
    { type: 'mountEnabled', ...mountRecordCodec.initial, ...mount },
    { type: 'mountPluginChanged', id, plugin: { ...plugin, reloads: 1, isStandbyWaived: true } },
  ];
  await record(rootNamespaceMounts.system, mounted.map(systemFacts.encode));
  const used: readonly PluginFact[] = [
    { type: 'mountClaimed', node: 1, term: 2 },
    { type: 'instanceStarted', version: 'v1.0.0', sha256: file.sha256, publicPaths: ['login/*'], sudoPaths: ['root'] },
    ...['kept', 'removed'].map((key) => ({ type: 'entryStored', key, value: Buffer.from(key) }) as const),
    { type: 'entriesDeleted', keys: ['removed'] },
    { type: 'entryStaged', key: 'leases/creds/a/b', value: Secret.fromText('{}') },
    { type: 'loginFailed', name: 'ann', atMs: 1, threshold: 5, lockedMs: 1_000, resetMs: 1_000 },
    { type: 'failuresReset', name: 'ann' },
  ];
  await record(id, used.map(pluginFacts.encode));
}
