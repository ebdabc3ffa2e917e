import { readTimedRecord } from '@lockstep/contract/cluster-time';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob } from '@lockstep/contract/glob';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import { type Connection, connectionCodec } from '../facts.generated.ts';
import { connectionStorageKey, deletedConnectionStoragePrefix, leaseCountStorageKey } from '../keys.ts';
import { readCounter } from '@lockstep/contract/counter';
import { scanKeys } from '@lockstep/contract/scan-keys';

const parse = memoizeParser((bytes) => connectionCodec.decode(bytes));

export function findConnection(state: Pick<ReadableState, 'get' | 'rewoundMs'>, name: string): Connection | undefined {
  return readTimedRecord(state, connectionStorageKey(name), parse, ['rotateAtMs']);
}

/** Returns a deleted connection that is retained to revoke its remaining leases. */
export function findDeletedConnection(state: Pick<ReadableState, 'get'>, name: string): Connection | undefined {
  const value = state.get(deletedConnectionStoragePrefix + name);
  return value === undefined ? undefined : parse(value);
}

/** Returns the connection, or throws `failed-precondition` with Vault's message if it does not exist. */
export function requireConnection(state: Pick<ReadableState, 'get' | 'rewoundMs'>, name: string): Connection {
  const found = findConnection(state, name);
  if (found !== undefined) return found;
  throw new LockstepError('failed-precondition', `failed to find entry for connection with name: "${name}"`);
}

/** Returns the role's connection. Throws `failed-precondition` unless `allowed_roles` matches the role. */
export function requireConnectionForRole(
  call: Call,
  role: { readonly name: string; readonly connection: string },
): Connection {
  const found = requireConnection(call.state, role.connection);
  if (!allowsRole(found, role.name))
    throw new LockstepError(
      'failed-precondition',
      `"${role.name}" is not an allowed role: add it to allowed_roles of the connection "${role.connection}"`,
    );
  return found;
}

/** Reports whether `allowed_roles` matches a role, which may then run statements as the connection's administrator. */
export function allowsRole({ allowedRoles }: Connection, roleName: string): boolean {
  return allowedRoles.some((pattern) => matchesGlob(pattern, roleName));
}

/** Implements `EngineInventory.hasPluginLeases`. */
export async function hasPluginLeases(
  state: ReadableState,
  plugin: { readonly name: string; readonly version: string },
): Promise<boolean> {
  const prefix = leaseCountStorageKey('');
  for await (const key of scanKeys(state, prefix)) {
    const name = key.slice(prefix.length);
    const connection = findDeletedConnection(state, name) ?? findConnection(state, name);
    const usesPlugin = connection?.pluginName === plugin.name && connection.pluginVersion === plugin.version;
    if (usesPlugin && readCounter(state.get(key)) > 0) return true;
  }
  return false;
}
