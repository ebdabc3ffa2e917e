import type { JsonObject } from './fields.ts';

/** The server's tokens for the reads that a page shows. A read that was denied contributes none. */
export interface SeenState {
  readonly tokens: readonly string[];
  /** The reads themselves, from which `explainConflicts` finds what has changed. */
  readonly reads: readonly SeenRead[];
}

export interface SeenRead {
  readonly path: string;
  readonly query: { readonly [name: string]: string | number | undefined };
  /** Undefined for the selected namespace. */
  readonly namespace: string | undefined;
  readonly data: JsonObject;
}

/** A value with the state of the reads that produced it. */
export interface Seen<T> {
  readonly value: T;
  readonly state: SeenState;
}

/** Why a request depends on no state that a page shows. `test/console/exempt-paths.ts` lists the paths. */
type Exemption =
  /** It stores nothing, like a lookup or an encryption. */
  | 'query'
  /** It starts, extends or ends the user's login, or changes her own credentials. */
  | 'login'
  /** It adds a credential, key or request under a new ID, and replaces nothing. */
  | 'issuance'
  /** It names its object by an ID that is never reused, and the server checks that the action still applies. */
  | 'unique-id'
  /** It must take effect whatever has changed, like a containment or an unseal. */
  | 'operation'
  /** Its body names the state, in a field such as `if_leader_id`. */
  | 'in-body'
  /** The server cannot check a precondition on this path, so the caller has checked it with a read. */
  | 'uncheckable'
  /** The user may not read the secret, and has agreed to replace whatever it holds. */
  | 'unreadable'
  /** It continues an action whose first request had the precondition. */
  | 'continuation';

/** What must hold for the server to apply a request: the state that the user saw, or that the object is new. */
export type Precondition = SeenState | ReadOnlyState | 'create' | { readonly exempt: Exemption };

/** A state in which a request stores nothing, like an encryption with a key that exists. */
interface ReadOnlyState extends SeenState {
  readonly isQuery: true;
}

export const unknownState: SeenState = { tokens: [], reads: [] };

export function joinStates(...states: readonly SeenState[]): SeenState {
  return { tokens: states.flatMap(({ tokens }) => tokens), reads: states.flatMap(({ reads }) => reads) };
}

export function parseState(headers: Headers | undefined): SeenState {
  const token = headers?.get('X-Lockstep-State') ?? '';
  return token === '' ? unknownState : { tokens: [token], reads: [] };
}

/** Returns the headers that state a precondition. A read without one asks for its state. */
export function buildStateHeaders(precondition: Precondition | undefined): { readonly [name: string]: string } {
  if (precondition === undefined) return { 'X-Lockstep-Want-State': 'true' };
  if (precondition === 'create') return { 'If-None-Match': '*' };
  if ('exempt' in precondition || precondition.tokens.length === 0) return {};
  return { 'X-Lockstep-If-State': precondition.tokens.join(', ') };
}

export function isChange(precondition: Precondition | undefined): boolean {
  if (precondition === undefined) return false;
  if (precondition === 'create') return true;
  return 'exempt' in precondition ? precondition.exempt !== 'query' : !('isQuery' in precondition);
}
