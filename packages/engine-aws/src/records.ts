import { shiftTimeBack } from '@lockstep/contract/cluster-time';
import type { ReadableState } from '@lockstep/contract/state';
import {
  type LeaseConfig,
  leaseConfigCodec,
  type Role,
  roleCodec,
  type RootConfig,
  rootConfigCodec,
  type StaticRole,
  staticRoleCodec,
  type UserKeys,
  userKeysCodec,
} from './facts.generated.ts';
import { leaseConfigKey, rolePrefix, rootConfigKey, staticRolePrefix } from './keys.ts';

type State = Pick<ReadableState, 'get' | 'rewoundMs'>;

export type WithKeys<T> = T & { readonly keys: UserKeys };

/** Returns the mount's configuration, or the defaults if it has none. */
export function getRootConfig(state: State): WithKeys<RootConfig> {
  const stored = state.get(rootConfigKey);
  const config = stored === undefined ? rootConfigCodec.initial : rootConfigCodec.decode(stored);
  return withRewoundKeys(config, state.rewoundMs(rootConfigKey));
}

export function findLeaseConfig(state: State): LeaseConfig | undefined {
  const stored = state.get(leaseConfigKey);
  return stored && leaseConfigCodec.decode(stored);
}

export function findRole(state: State, name: string): Role | undefined {
  const stored = state.get(rolePrefix + name);
  return stored && roleCodec.decode(stored);
}

export function findStaticRole(state: State, name: string): WithKeys<StaticRole> | undefined {
  const stored = state.get(staticRolePrefix + name);
  return stored && withRewoundKeys(staticRoleCodec.decode(stored), state.rewoundMs(staticRolePrefix + name));
}

/** Returns the time of a static role's next rotation, in milliseconds since the Unix epoch. */
export function getNextRotationMs({ keys, rotationPeriodSeconds }: WithKeys<StaticRole>): number {
  return keys.rotatedMs + rotationPeriodSeconds * 1_000;
}

function withRewoundKeys<T extends { readonly keys: UserKeys | undefined }>(record: T, byMs: number): WithKeys<T> {
  const { keys = userKeysCodec.initial } = record;
  const rotation = keys.rotation && { ...keys.rotation, startedMs: shiftTimeBack(keys.rotation.startedMs, byMs) };
  return { ...record, keys: { ...keys, rotation, rotatedMs: shiftTimeBack(keys.rotatedMs, byMs) } };
}

/** Returns when a static role's rotation is due. An unfinished one has been due since its start. */
export function findStaticRotationMs(state: State, name: string): number | undefined {
  const role = findStaticRole(state, name);
  if (role === undefined) return undefined;
  const startedMs = role.keys.rotation?.startedMs;
  return role.keys.current === undefined ? startedMs : Math.min(startedMs ?? Infinity, getNextRotationMs(role));
}
