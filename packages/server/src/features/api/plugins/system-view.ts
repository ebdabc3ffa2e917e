import { type Identity, toMetadataMap } from '@lockstep/auth/identity/read-identity';
import type { MountView } from '@lockstep/contract/engine';
import { generatePassword } from '@lockstep/contract/generate-password';
import { getMountType } from '@lockstep/engine-system/mount-plugin';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import type { PluginEntity, PluginGroup, StringMap, SystemView } from '@lockstep/plugin-host/backend';
import { loadPasswordPolicy } from '@lockstep/policy/passwords/routes';
import { readIdentity } from '../../../request/authorize/authenticate.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { findPluginMount, type PluginMount } from './plugin-mount.ts';

type Pairs = Identity['entity']['metadata'];

/** Returns what a plugin may ask about its mount and namespace. */
export function createSystemView(
  runtime: Pick<Runtime, 'state' | 'clusterId' | 'random'>,
  {
    scope,
    view,
  }: Pick<PluginMount, 'scope'> & {
    readonly view: Pick<MountView, 'id' | 'defaultLeaseTtlSeconds' | 'maxLeaseTtlSeconds'>;
  },
): SystemView {
  const toGroup = ({ id, name, metadata }: Pick<Identity['entity'], 'id' | 'name' | 'metadata'>): PluginGroup => ({
    id,
    name,
    namespaceId: scope.id,
    metadata: toStringMap(metadata),
  });
  const toEntity = ({ entity, readAliases }: Identity): PluginEntity => {
    const { mounts } = readMountTable(runtime.state(scope.mounts.system));
    const aliases = readAliases().map(({ id, name, mountAccessor, metadata, customMetadata }) => {
      const mount = mounts.find(({ accessor }) => accessor === mountAccessor);
      const maps = { metadata: toStringMap(metadata), customMetadata: toStringMap(customMetadata) };
      return { id, name, mountAccessor, mountType: mount === undefined ? '' : getMountType(mount), ...maps };
    });
    return { ...toGroup(entity), isDisabled: entity.isDisabled, aliases };
  };
  return {
    getLeaseTtls: () => {
      const tuned = findPluginMount(runtime, view.id)?.view ?? view;
      return { defaultSeconds: tuned.defaultLeaseTtlSeconds, maxSeconds: tuned.maxLeaseTtlSeconds };
    },
    getCluster: () => ({ id: runtime.clusterId, name: `lockstep-${runtime.clusterId.slice(0, 8)}` }),
    findEntity: async (entityId) => {
      const identity = readIdentity(runtime, scope, entityId);
      return identity && toEntity(identity);
    },
    listGroups: async (entityId) => readIdentity(runtime, scope, entityId)?.groups.map(toGroup) ?? [],
    generatePassword: async (name) =>
      generatePassword(runtime.random, loadPasswordPolicy(runtime.state(scope.mounts.policy), name)),
  };
}

function toStringMap(pairs: Pairs): StringMap {
  return Object.fromEntries(toMetadataMap(pairs));
}
