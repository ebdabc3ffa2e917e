import type { Caller } from './caller.ts';
import type { JsonObject } from './base/json.ts';

/** The services that use a KV secret. A decision depends on them being unchanged. */
export interface SecretConsumers {
  /** Returns a phrase such as `service "web"`, or `a service` if the caller may read none of them. */
  readonly describe: (caller: Caller | undefined) => string;
  /** Returns the strongest objection to a write, or undefined if the write breaks no service. */
  readonly findObjection: (change: FieldChange, caller: Caller | undefined) => Promise<Objection | undefined>;
}

/** A secret's fields around a write. In the sets of names, an empty field counts as absent. */
export interface FieldChange {
  readonly removed: ReadonlySet<string>;
  readonly remaining: ReadonlySet<string>;
  /** Fields that are required only by name: those of a deleted version, or of a mistake that this write corrects. */
  readonly mistaken?: ReadonlySet<string>;
  /** All fields before the write, with their values. */
  readonly stored: JsonObject;
  /** All fields after the write, with their values. */
  readonly written: JsonObject;
}

export interface Objection {
  /** See {@link SecretConsumers.describe}. */
  readonly service: string;
  /** The removed fields that the service requires. */
  readonly fields: readonly string[];
  /** The reserved variables that the secret would newly set in the service. */
  readonly reservedVariables: readonly string[];
  /** True if the service's owner may write the secret. No other team can block its writes. */
  readonly isBlocking: boolean;
  /** Phrases for the other services that the write breaks, such as `service "web"` and `2 other services`. */
  readonly others: readonly string[];
}
