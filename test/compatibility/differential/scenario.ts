import fc from 'fast-check';

/** A group of related operations on a few objects. Small groups make it likely that the operations of a sequence interact. */
export interface Scenario {
  readonly name: string;
  /** Steps that run before every generated request sequence. They must succeed on both Lockstep and OpenBao. */
  readonly setup: readonly Step[];
  readonly operations: readonly Operation[];
}

/** A kind of action in a scenario, such as "log in", with a generator for the requests that perform it. */
export interface Operation {
  readonly name: string;
  /** Frequency relative to the other operations of the scenario. */
  readonly weight: number;
  readonly steps: fc.Arbitrary<readonly Step[]>;
}

export type Step = ApiRequest | { readonly issuer: Partial<IssuerState> };

/**
 * A request to both servers. In any string, `$name` is a variable with a separate value for each server. `$run` is unique to the
 * sequence, and `$command` to the command. A command is skipped if it uses a variable that no earlier request has saved.
 */
export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'DELETE';
  readonly path: string;
  readonly body?: Fields;
  /** Defaults to the root token. The empty string sends no token. */
  readonly token?: string;
  readonly headers?: { readonly [name: string]: string };
  /** The client's loopback address. */
  readonly localAddress?: string;
  /** Maps variables to response fields, such as `{ token: 'auth.client_token' }`. */
  readonly save?: { readonly [variable: string]: string };
  /** Later results do not depend on this request, so the sequence can continue if only one server accepts it. */
  readonly isIndependent?: boolean;
}

export interface Fields {
  readonly [name: string]: unknown;
}

/** The state of the external JWT issuer and Kubernetes API server. */
export interface IssuerState {
  readonly publishedKey: 'A' | 'B';
  readonly hasServiceAccount: boolean;
}

type Options = Omit<ApiRequest, 'method' | 'path' | 'body'>;

export const get = (path: string, options?: Options): ApiRequest => ({ method: 'GET', path, ...options });
export const remove = (path: string, options?: Options): ApiRequest => ({ method: 'DELETE', path, ...options });
export const post = (path: string, body: Fields = {}, options?: Options): ApiRequest => ({
  method: 'POST',
  path,
  body,
  ...options,
});

/** Defines an operation that picks one value from each list in `choices`. Values shrink towards the start of their list. */
export function defineOperation<const T extends readonly unknown[]>(
  name: string,
  weight: number,
  choices: { readonly [K in keyof T]: readonly T[K][] },
  build: (...values: T) => Step | readonly Step[],
): Operation {
  const values = fc.tuple(...choices.map((list) => fc.constantFrom(...list)));
  return {
    name,
    weight,
    steps: values.map((picked): readonly Step[] => [Reflect.apply(build, undefined, picked)].flat()),
  };
}
