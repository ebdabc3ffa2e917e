import type { JsonObject } from '@lockstep/client/client';
import type { Api } from '../../api.ts';
import { Failure } from '../../failure.ts';
import type { Declared } from '../read-file.ts';

/** Reads and writes one kind of resource in a cluster file. */
export interface Kind {
  /** Returns the current state under the cluster file's field names, or undefined if the resource does not exist. */
  readonly read: (api: Api, declared: Declared) => Promise<JsonObject | undefined>;
  /** Selects the declared fields to compare with the current state. Defaults to all fields. */
  readonly compared?: (declared: Declared, now: JsonObject) => JsonObject;
  readonly make: (api: Api, declared: Declared, now: JsonObject | undefined) => Promise<void>;
}

/** Returns the data at an API path, or undefined if it does not exist. */
export async function found(api: Api, path: string): Promise<JsonObject | undefined> {
  try {
    return (await api.call('read', path)).data ?? {};
  } catch (fault) {
    if (!(fault instanceof Failure)) throw fault;
    // Vault returns 400 for a missing mount or SSH CA.
    const isAbsent = fault.status === 400 && /^\* (No (secret|auth) engine|no default issuer) /m.test(fault.message);
    if (fault.status === 404 || isAbsent) return undefined;
    throw fault;
  }
}
