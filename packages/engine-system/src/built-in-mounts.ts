import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { mountDefaults } from './facts.ts';
import { type MountRecord, mountTunedCodec } from './facts.generated.ts';
import { tokenSettingsKey } from './keys.ts';

const builtIn = {
  id: '',
  namespace: 'root',
  options: [],
  defaultLeaseTtlSeconds: 0,
  maxLeaseTtlSeconds: 0,
  createdMs: 0,
  isListed: false,
  ...mountDefaults,
} as const;

const cubbyholeRecord: MountRecord = {
  ...builtIn,
  kind: 'cubbyhole',
  isLocal: true,
  path: 'cubbyhole/',
  description: 'per-token private secret storage',
  accessor: 'cubbyhole_00000000',
  uuid: '00000000-0000-4000-8000-000000000003',
};
const identityRecord: MountRecord = {
  ...builtIn,
  kind: 'identity',
  path: 'identity/',
  description: 'identity store',
  accessor: 'identity_00000000',
  uuid: '00000000-0000-4000-8000-000000000004',
};
const systemMountRecord: MountRecord = {
  ...builtIn,
  kind: 'system',
  path: 'sys/',
  description: 'system endpoints used for control, policy and debugging',
  accessor: 'system_00000000',
  uuid: '00000000-0000-4000-8000-000000000001',
};
export const tokenMountRecord: MountRecord = {
  ...builtIn,
  id: 'token',
  kind: 'token',
  path: 'auth/token/',
  description: 'token based credentials',
  accessor: 'auth_token_00000000',
  uuid: '00000000-0000-4000-8000-000000000002',
};

/**
 * Returns the mounts that every cluster has. They are not stored in the mount table, but appear in listings, as in
 * Vault.
 */
export function listBuiltInMounts(state: Pick<ReadableState, 'get'>): readonly MountRecord[] {
  return [cubbyholeRecord, identityRecord, systemMountRecord, readTokenMount(state)];
}

const builtInRecords = [systemMountRecord, tokenMountRecord, identityRecord, cubbyholeRecord];

/** Returns the built-in mount that contains a path, with its default settings. */
export function findBuiltInMount(path: string): MountRecord | undefined {
  return builtInRecords.find((mount) => path.startsWith(mount.path));
}

/** Returns the `auth/token` mount with its current settings. */
export function readTokenMount(state: Pick<ReadableState, 'get'>): MountRecord {
  const stored = state.get(tokenSettingsKey);
  return stored === undefined ? tokenMountRecord : parseTokenMount(stored);
}

const parseTokenMount = memoizeParser(
  (bytes): MountRecord => ({ ...tokenMountRecord, ...mountTunedCodec.decode(bytes) }),
);
