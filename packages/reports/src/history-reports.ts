import type { JsonObject } from '@lockstep/contract/json';

/** `GET sys/history`, with `path`. */
export type ObjectHistory = {
  /** The canonical form of the path. */
  readonly path: string;
  /** Newest first. */
  readonly versions: readonly ObjectVersion[];
  /** The number of earlier versions that are no longer kept. */
  readonly omitted: number;
};

export type ObjectVersion = {
  readonly version: number;
  /** In RFC 3339 format. */
  readonly time: string;
  /** The display name and entity of the token. Both are empty for a change that the server made. */
  /** `actor` is the token's display name, and `name` its holder. Both are empty for a change by the server. */
  readonly author: { readonly actor: string; readonly entity_id: string; readonly name: string };
  readonly deleted: boolean;
  /** The object's settings. Null after a deletion, or if a group lost or gained a member without being written. */
  readonly data: JsonObject | null;
  /** For an internal group, the entities and groups that joined and left. */
  readonly members?: { readonly added: readonly string[]; readonly removed: readonly string[] };
};
