import type { JsonObject } from '@lockstep/contract/json';

/**
 * What the expansion needs to know about a namespace. The server reads it from the state, and `plan` from a cluster
 * file.
 */
export interface ServiceEnvironment {
  /** Returns the mount that contains an API path. The paths of auth methods start with `auth/`. */
  readonly findMount: (path: string) => EnvironmentMount | undefined;
  /** Returns the fields of an object, such as `spiffe/config` or `pki/roles/web`. An omitted field has its default. */
  readonly readObject: (path: string) => JsonObject | undefined;
}

export interface EnvironmentMount {
  /** With a final slash. */
  readonly path: string;
  /** The type in `sys/mounts` or `sys/auth`, except that a KV mount is `kv-v1` or `kv-v2`. */
  readonly type: string;
}

/** Returns the type of the mount at exactly `path`, which ends with a slash. */
export function findMountType(environment: Pick<ServiceEnvironment, 'findMount'>, path: string): string | undefined {
  const mount = environment.findMount(path);
  return mount?.path === path ? mount.type : undefined;
}
