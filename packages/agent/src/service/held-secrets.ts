import { RequestError } from '@lockstep/client/request-error';
import { isTransientFailure } from '@lockstep/client/rotation/responses';
import type { AssignedSecret, RolloutAssignment } from '@lockstep/contract/rollout-reports';
import { readSecret } from '../sources/read-secret.ts';
import { secretsBytesMax } from '../workload/limits.ts';
import type { PinnedSecret, Requester } from '../workload/options.ts';
import type { Definition } from './read-definition.ts';

/** A version of the definition, with the values of its KV secrets. It is part of the service's saved state. */
export interface Revision {
  readonly id: string;
  readonly definition: Definition;
  readonly secrets: readonly RevisionSecret[];
}

export type RevisionSecret = AssignedSecret & PinnedSecret & { readonly etag?: string | undefined };

interface ReadOptions {
  /** The revision that is delivered now. */
  readonly known: Revision | undefined;
  /** The entity tags of its secrets that need no new read. */
  readonly confirmed: ReadonlySet<string | undefined>;
  readonly signal: AbortSignal;
}

/**
 * Reads the versions of an assignment. A secret that the cluster refuses has an `error`, and keeps its known value.
 *
 * @throws If the cluster is unavailable, or the assignment is outdated.
 */
export async function readRevision(
  client: Requester,
  { id, version, delivery, secrets: assigned }: RolloutAssignment,
  { known, confirmed, signal }: ReadOptions,
): Promise<Revision> {
  let bytes = 0;
  const read = async (secret: AssignedSecret): Promise<RevisionSecret> => {
    const before = known?.secrets.find(({ path }) => path === secret.path);
    const isSame = before?.version === secret.version && before.written_ms === secret.written_ms;
    const isUsable = isSame && before.error === undefined && (!secret.is_latest || confirmed.has(before.etag));
    const result = isUsable ? before : await readVersion(client, secret, signal);
    bytes += Buffer.byteLength(JSON.stringify(result.value ?? {}));
    const error = `the workload's secrets would have more than ${secretsBytesMax} bytes`;
    return { value: before?.value, ...(bytes > secretsBytesMax ? { error } : result), ...secret };
  };
  const definition = known?.id === id ? known.definition : { version, delivery };
  return { id, definition, secrets: await Promise.all(assigned.map(read)) };
}

async function readVersion(
  client: Requester,
  { path, api_path: apiPath, version, written_ms: writtenMs, is_latest: isLatest }: AssignedSecret,
  signal: AbortSignal,
): Promise<Pick<RevisionSecret, 'value' | 'etag' | 'error'>> {
  // A read of version 0 would return the latest.
  if (version === 0 && !isLatest) return { error: `${path} was deleted, and its next version waits for the rollout` };
  const query = isLatest ? undefined : { version };
  try {
    const read = await readSecret(client, { path, apiPath, engine: 'kv-v2' }, { idempotencyKey: '', signal, query });
    if (read.writtenMs !== writtenMs) throw new Error(`${path} was replaced while it was read`);
    return { value: { fields: read.fields, version: read.version, writtenMs }, etag: read.etag };
  } catch (error) {
    if (!(error instanceof RequestError) || isTransientFailure(error.outcome)) throw error;
    return { error: `cannot read ${path}: ${error.message}` };
  }
}
