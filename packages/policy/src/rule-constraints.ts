import type { Json } from '@lockstep/contract/json';

/** Conditions that a rule places on a request in addition to the capability. */
export interface RuleConstraints {
  readonly allowed: ParameterValues;
  readonly denied: ParameterValues;
  readonly required: readonly string[];
  /** Minimum response-wrapping TTL; 0 means no limit. Setting a minimum or a maximum makes wrapping mandatory. */
  readonly minWrappingSeconds: number;
  readonly maxWrappingSeconds: number;
  /** Glob patterns of the event types that `subscribe` allows. An empty list allows none. */
  readonly eventTypes: readonly string[];
}

/** Maps lower-case parameter names to values. An empty list matches any value, and the name `*` any parameter. */
export type ParameterValues = ReadonlyMap<string, readonly Json[]>;
