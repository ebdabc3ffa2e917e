import type { JsonObject } from '@lockstep/client/client';
import type { ApiClient } from '../../connection/api.ts';
import { CliEmptyResultError, CliError } from '../../program/failure.ts';

/** A request that matches a destructive route. */
export interface LossTarget {
  readonly api: ApiClient;
  /** The mount's path, with a final slash. */
  readonly mount: string;
  /** The value of the route's parameter, or empty if it has none. */
  readonly name: string;
  /** A secret field may have lost its value. */
  readonly fields: JsonObject;
}

/** Returns the data at a path of the target's mount. Throws for any other failure than the two that it reports. */
export async function inspectPath(
  { api, mount }: LossTarget,
  path: string,
  operation: 'read' | 'list' = 'read',
): Promise<JsonObject | 'absent' | 'denied'> {
  try {
    return (await api.call(operation, mount + path, operation === 'list' ? { limit: 1 } : {})).data ?? {};
  } catch (error) {
    if (error instanceof CliEmptyResultError || (error instanceof CliError && error.status === 404)) return 'absent';
    if (error instanceof CliError && error.status === 403) return 'denied';
    throw error;
  }
}
