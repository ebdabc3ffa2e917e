// The JSON of the routes under `sys/teams`. docs/reference/teams.md describes the fields.
import type { Report } from './access-reports.ts';
import type { ServicePlace } from './service-reports.ts';

/** An environment as it is written and read. A read omits the defaults. */
export type EnvironmentSettings = {
  readonly open?: boolean;
  readonly runs_on?: readonly ServicePlace[];
  readonly policies?: readonly string[];
  readonly token_bound_cidrs?: readonly string[];
  readonly token_max_ttl?: number;
  readonly services?: readonly string[];
};

export type Team = {
  readonly name: string;
  readonly version: number;
  readonly environments: { readonly [name: string]: EnvironmentSettings };
};

export type TeamList = {
  readonly keys: readonly string[];
  readonly key_info: {
    readonly [name: string]: {
      /** The caller's role, or null if she only administers the team. */
      readonly role: 'lead' | 'member' | null;
      readonly environments: { readonly [name: string]: { readonly open: boolean } };
      /** The API paths of the derived objects that are missing or outdated. */
      readonly outdated: readonly string[];
    };
  };
};

/** An entity, group, role or token that can read an environment's secrets through other policies than the team's. */
export type OtherReader = { readonly kind: string; readonly name: string; readonly policies: readonly string[] };

export type EnvironmentReaders = {
  readonly other_readers: readonly OtherReader[];
  /** True if the list exceeds its limit, and so lacks entries. */
  readonly is_truncated: boolean;
};

/** `GET sys/teams/NAME/readers`. It has only the protected environments. */
export type TeamReaders = Report & { readonly environments: { readonly [name: string]: EnvironmentReaders } };
