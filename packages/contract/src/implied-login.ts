// A host may mint a JWT-SVID for each of its services, and log in with it. An implied login makes the checks of both
// requests, but signs and stores nothing. See `server/features/workloads/delivery/log-in-service.ts`.
import type { KeyObject } from 'node:crypto';
import type { JsonObject } from './base/json.ts';
import type { Link } from './provenance.generated.ts';

/** What a JWT-SVID would prove. */
export interface UnsignedSvid {
  readonly spiffeId: string;
  readonly audiences: readonly string[];
  readonly links: readonly Link[];
  /** The path of the mount that would sign it, with a trailing slash. */
  readonly mountPath: string;
  /** The public key that would verify it. */
  readonly key: KeyObject;
  /** The end of that key's issuer, in milliseconds since the Unix epoch. */
  readonly keyEndMs: number;
}

/** What a host has asked for and received as one service. It has the field names of the audit line. */
export type AuditedDelivery = {
  readonly service: string;
  readonly host: string;
  readonly role: string;
  /** Set if the login has succeeded, like the next two. */
  readonly spiffe_id?: string;
  readonly entity_id?: string;
  readonly display_name?: string;
  /** The ID of the revision that a rollout has assigned. */
  readonly revision?: string | undefined;
  readonly rollout_error?: string | undefined;
  /** Why the service got no token. A refused mint has no audit line of its own. */
  readonly token_error?: string | undefined;
  readonly reads: readonly AuditedRead[];
};

export type AuditedRead = {
  readonly path: string;
  /** The path of a secret's mount. */
  readonly mount?: string | undefined;
  readonly version?: number | undefined;
  /** True if the host has received this version earlier, and the response only confirms it. */
  readonly held?: true | undefined;
  /** The fields of a secret that the response has, and their JSON. The audit line has the HMACs of one or the other. */
  readonly data?: { readonly fields: JsonObject; readonly json: string } | undefined;
  readonly error?: string | undefined;
};
