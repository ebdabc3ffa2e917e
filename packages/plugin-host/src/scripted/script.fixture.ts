import type { JsonObject } from '@lockstep/contract/json';

/** A step's result is its value, null, or `{ error }`. A failed step does not end the script. */
export type ScriptStep =
  | { readonly do: 'get' | 'delete' | 'list' | 'entity' | 'groups' | 'password'; readonly key: string }
  | { readonly do: 'put'; readonly key: string; readonly value: string; readonly repeat?: number }
  /** Writes `count` values of `bytes` bytes at once, below `flood/`. The result counts successes and failures. */
  | { readonly do: 'flood'; readonly count: number; readonly bytes: number }
  /** Records the event `key`, and waits while the test holds it. */
  | { readonly do: 'point'; readonly key: string }
  /** Prints `key` as a panic and exits. */
  | { readonly do: 'crash'; readonly key?: string }
  /** `hang` never answers this request, and `spin` blocks the whole process. */
  | { readonly do: 'hang' | 'spin' | 'ttls' };

export interface ScriptReply {
  readonly warnings?: readonly string[];
  /** The JSON text of the response's data, repeated `repeat` times. */
  readonly data?: string;
  readonly repeat?: number;
  readonly error?: { readonly type: number; readonly text: string; readonly status?: number };
  /** The whole reply in hexadecimal. */
  readonly hex?: string;
  readonly headers?: { readonly [name: string]: string };
  readonly secret?: JsonObject;
  readonly policies?: readonly string[];
}
