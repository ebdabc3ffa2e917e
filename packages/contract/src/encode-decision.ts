import type { Decision, EffectDecision } from './decision.ts';
import type { Call } from './call.ts';
import type { TimerClass } from './scheduled-job.ts';
import type { Codec } from './base/wire.ts';
import type { BuiltInAction } from './built-in.ts';

/** A decision of an `Engine`. */
export interface EncodedDecision extends EffectDecision<Uint8Array> {
  readonly builtIn?: BuiltInAction;
  /** True if a fact is one of `StandbyRules.keyFacts`. */
  readonly hasKeyFact?: boolean;
}

export type DecisionEncoder<Fact> = (
  call: Call,
  decision: Decision<Fact>,
  timer?: TimerClass,
) => EncodedDecision | Promise<EncodedDecision>;

/** Encodes the facts of a decision. `encodeStep` encodes the result of its effect. */
export function encodeDecision<Fact>(
  decision: Decision<Fact>,
  codec: Codec<Fact>,
  encodeStep: DecisionEncoder<Fact>,
): EncodedDecision {
  const { effect, facts = [], completionFacts, ...rest } = decision;
  return {
    ...rest,
    facts: facts.map((fact) => codec.encode(fact)),
    ...(completionFacts === undefined ? {} : { completionFacts: completionFacts.map((fact) => codec.encode(fact)) }),
    ...(effect === undefined ? {} : { effect: async (call) => encodeStep(call, await effect(call)) }),
  };
}
