import type { JsonObject } from '@lockstep/client/client';
import type { ParsedService } from '@lockstep/service/parse-definition';
import type { CliError } from '../../program/failure.ts';

/** A resource declared in a cluster file, with its API path and desired fields. */
export interface DeclaredResource {
  /** Path of its namespace with a trailing slash, relative to the one in which the file is applied. */
  readonly namespace?: string;
  readonly path: string;
  readonly data: JsonObject;
  /** Selects the handler that reads, compares and writes the resource. */
  readonly kind:
    | 'plugin'
    | 'mount'
    | 'policy'
    | 'object'
    | 'external-key'
    | 'key-grants'
    | 'authority'
    | 'identity'
    | 'mfa-method'
    | 'mfa-enforcement'
    | 'audit'
    | 'secret'
    | 'service'
    | 'namespace'
    | 'quotas'
    | 'access';
  /** The definition of this resource, which is a service. */
  readonly service?: ParsedService;
  /** Set for a service that needs the record of a team. */
  readonly team?: ServiceTeam | undefined;
  /** The `prune` setting of this resource, which is a namespace. */
  readonly prunes?: boolean | undefined;
  /** Fields whose values are generated or come from a file or environment variable. Their values are never printed. */
  readonly hidden: ReadonlySet<string>;
  /** Fields whose values are generated. Such a value is written only if the field has none yet. */
  readonly generated?: ReadonlySet<string>;
  /** Errors by field, for references to a missing environment variable or file. */
  readonly unresolved?: ReadonlyMap<string, CliError>;
  /** The fields listed in `ignore_changes`, which keep their values once the resource exists. */
  readonly ignored?: readonly string[];
  /** True if its write-only fields must be written even if their declaration is unchanged. */
  readonly rewrites?: boolean;
  /** True if the cluster keeps its value of a write-only field that cannot be compared. */
  readonly keepsValues?: boolean;
  /** Source location for error messages, such as `cluster.yaml:12`. */
  readonly place: string;
  /** Source locations of the fields that are written in the resource's own map. */
  readonly fieldPlaces?: ReadonlyMap<string, string>;
}

/** The team and the environment that a service's name states. */
export interface ServiceTeam {
  readonly name: string;
  readonly environment: string;
  /** True if the file has `$ENV` in the service's name. */
  readonly isTemplate: boolean;
  /** The keys that the file omits, and that have the environment's defaults. */
  readonly defaulted: readonly string[];
  /** The names under `environments`. */
  readonly overridden: readonly string[];
}

/** Returns the resource with the current values of its generated fields, and of those in `ignore_changes`. */
export function withKeptValues(declared: DeclaredResource, current: JsonObject): DeclaredResource {
  const generated = [...(declared.generated ?? [])].filter((field) => (current[field] ?? '') !== '');
  const kept = [...(declared.ignored ?? []), ...generated]
    .filter((field) => Object.hasOwn(current, field))
    .map((field) => [field, current[field]]);
  return { ...declared, data: { ...declared.data, ...Object.fromEntries(kept) } };
}
