import type { JsonObject } from './base/json.ts';
import type { SecretRevision } from './secret-revision.ts';

/**
 * An ordinary request whose work another route does, as a move reads one secret and creates another. The server
 * authorizes it, audits it and records its use as if the client had sent it.
 * Paths are canonical, and relative to the mount.
 */
export interface ImpliedRequest {
  readonly capability: 'create' | 'read' | 'update' | 'delete' | 'list';
  /** The path of a list ends with a slash. */
  readonly path: string;
  /** Other paths whose `deny` rules and constraints bind the request. */
  readonly restrictedBy?: readonly string[];
  /** Returns the body, for a rule's constraints. Without it, a rule that has constraints refuses the request. */
  readonly readBody?: () => JsonObject;
  /** The version of the secret that a read discloses. */
  readonly revision?: SecretRevision | undefined;
}
