import type { JsonObject } from '@lockstep/client/client';
import type { Api } from '../../api.ts';
import { Failure } from '../../failure.ts';
import type { Declared } from '../read-file.ts';

/** How one kind of thing is found and made. */
export interface Kind {
  /** What there is, with the fields that the file has for it; undefined where there is nothing. */
  readonly read: (api: Api, declared: Declared) => Promise<JsonObject | undefined>;
  /** The declared fields that are compared with it. */
  readonly compared?: (declared: Declared, now: JsonObject) => JsonObject;
  readonly make: (api: Api, declared: Declared, now: JsonObject | undefined) => Promise<void>;
}

/** The answer's data, or undefined where there is nothing. */
export async function found(api: Api, path: string): Promise<JsonObject | undefined> {
  try {
    return (await api.call('read', path)).data ?? {};
  } catch (fault) {
    if (!(fault instanceof Failure)) throw fault;
    // Vault's 400 for a mount or an SSH CA that does not exist.
    const isAbsent = fault.status === 400 && /^\* (No (secret|auth) engine|no default issuer) /m.test(fault.message);
    if (fault.status === 404 || isAbsent) return undefined;
    throw fault;
  }
}
