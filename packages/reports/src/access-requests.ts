// The JSON of `sys/access-requests`. This module has only types, so that the CLI and the console can share it.
// A time is in RFC 3339 format, and a duration is in seconds.

/** A requester or reviewer. `name` is the login name if the entity's name is generated. */
export type AccessParty = { readonly entity_id: string; readonly name: string };

/** A request for temporary membership of a group. While it is `active`, it is an access grant. */
export type ReportedAccessRequest = {
  readonly id: string;
  readonly group: string;
  readonly requester: AccessParty;
  readonly reason: string;
  readonly ttl: number;
  readonly emergency: boolean;
  readonly state: 'pending' | 'active' | 'denied' | 'ended';
  readonly created_time: string;
  /** When the access began, or null if it never did. */
  readonly start_time: string | null;
  /** When a pending request lapses or an active one expires. Otherwise, when it ended. */
  readonly end_time: string;
  /** A clause such as `it expired` or `ann denied it: REASON`. Empty while the request is pending or active. */
  readonly end_reason: string;
  /** Who approved or denied the request. */
  readonly reviewer: AccessParty | null;
  /** True for an emergency that nobody has approved or denied, even after its end. */
  readonly needs_review: boolean;
  /** True if the caller may approve or deny the request. For an emergency, that is its review. */
  readonly can_approve: boolean;
  readonly can_end: boolean;
};

/** A group that the caller may request. */
export type RequestableGroup = {
  readonly name: string;
  readonly max_ttl: number;
  /** True if the caller may ask for an approval. */
  readonly can_request: boolean;
  /** True if the caller may take the access at once. */
  readonly emergency: boolean;
};

/** `LIST sys/access-requests`, which takes `offset` and `limit`. */
export type AccessRequestList = {
  /** The IDs of `requests`. Absent if there is none, because an empty list would be a 404. */
  readonly keys?: readonly string[];
  /** Open requests and unreviewed emergencies first, and then the newest first. */
  readonly requests: readonly ReportedAccessRequest[];
  /** The number of visible requests in all pages. */
  readonly total: number;
  readonly groups: readonly RequestableGroup[];
  /** True unless the caller may see everyone's requests. It does not tell whether others exist. */
  readonly is_restricted?: boolean;
};
