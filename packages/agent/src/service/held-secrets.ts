import type { DeliveredSecret } from '@lockstep/reports/host-delivery';
import type { RolloutAssignment } from '@lockstep/reports/rollout-reports';
import { explainRefusal } from '../sources/read-secret.ts';
import { secretsBytesMax } from '../workload/limits.ts';
import type { PinnedSecret } from '../workload/options.ts';
import type { Definition } from './read-definition.ts';

/** A KV secret in a service's saved state. `etag` identifies `value` to the cluster. */
export type HeldSecret = PinnedSecret & { readonly etag?: string | undefined };

/** A version of the definition, with the values of its KV secrets. */
export interface Revision {
  readonly id: string;
  readonly definition: Definition;
  readonly secrets: readonly HeldSecret[];
}

/**
 * Adds the values that a response omits because the host holds them.
 * A secret that the cluster refuses has an `error`, and keeps the first value of its path in `held`.
 */
export function mergeSecrets(
  delivered: readonly DeliveredSecret[],
  held: readonly HeldSecret[],
): readonly HeldSecret[] {
  let bytes = 0;
  return delivered.map(({ path, api_path: apiPath, etag, data, version, written_ms: writtenMs, error }) => {
    const own = held.filter((one) => one.path === path);
    const fail = (reason: string): HeldSecret => ({ ...own[0], path, error: `cannot read ${path}: ${reason}` });
    if (error !== undefined) return fail(explainRefusal(error, { path, apiPath, engine: 'kv-v2' }));
    const value = data
      ? { fields: data, version: version?.toString(), writtenMs }
      : own.find((one) => one.etag === etag)?.value;
    if (value === undefined) return fail('the response has no value');
    bytes += Buffer.byteLength(JSON.stringify(value.fields));
    if (bytes > secretsBytesMax) return fail(`the workload's secrets would have more than ${secretsBytesMax} bytes`);
    return { path, etag, value };
  });
}

/** Replaces each of `secrets` whose path is in `newer`. */
export function updateSecrets(secrets: readonly HeldSecret[], newer: readonly HeldSecret[]): readonly HeldSecret[] {
  return secrets.map((secret) => newer.find(({ path }) => path === secret.path) ?? secret);
}

/**
 * Returns the revision of an assignment. A host that waits for its slot keeps its earlier versions, even if the newest
 * definition has dropped their paths.
 *
 * @param known - The revision that is delivered now.
 */
export function buildRevision(
  { id, version, delivery, secrets: assigned, is_waiting: isWaiting }: RolloutAssignment,
  received: readonly HeldSecret[],
  known: Revision | undefined,
): Revision {
  const kept = (known?.secrets ?? []).filter(({ path, value, error }) => {
    const own = received.find((one) => one.path === path);
    if (own === undefined) return known?.id === id && isWaiting;
    const earlier = assigned.find((one) => one.path === path && !one.is_latest);
    const isHeld =
      earlier !== undefined && value?.version === `${earlier.version}` && value.writtenMs === earlier.written_ms;
    return isHeld && error === undefined && own.error !== undefined;
  });
  const secrets = [...new Map([...received, ...kept].map((one) => [one.path, one])).values()];
  return { id, definition: known?.id === id ? known.definition : { version, delivery }, secrets };
}
