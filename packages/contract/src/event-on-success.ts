import type { Decision } from './decision.ts';
import type { Call } from './call.ts';
import type { EngineEvent } from './engine-event.ts';

/**
 * Wraps a handler so that it publishes an event for each successful change. If the handler also changes an external
 * system (`Decision.effect`), the event is published after that change.
 *
 * @param event - Builds the event from the request.
 * @example
 * const handle = withEventOnSuccess(
 *   ({ name }: NoteRequest) => ({ type: 'notes/write', path: `notes/${name}` }),
 *   writeNote,
 * );
 */
export function withEventOnSuccess<Fact, Input>(
  event: (fields: Input, call: Call) => EngineEvent,
  handle: (call: Call, fields: Input) => Decision<Fact> | Promise<Decision<Fact>>,
): (call: Call, fields: Input) => Promise<Decision<Fact>> {
  return async (call, fields) => {
    // Build the event first, because it may depend on state that the request changes.
    const builtEvent = event(fields, call);
    const decision = await handle(call, fields);
    const hasChanges = (decision.facts ?? []).length > 0 || decision.effect !== undefined;
    return hasChanges && decision.refusal === undefined ? appendEvent(decision, builtEvent) : decision;
  };
}

function appendEvent<Fact>(decision: Decision<Fact>, event: EngineEvent): Decision<Fact> {
  const { effect, events = [] } = decision;
  if (effect === undefined) return { ...decision, events: [...events, event] };
  return { ...decision, effect: async (call) => appendEvent(await effect(call), event) };
}
