import type { Call, Decision } from './engine.ts';

/** An event that an engine publishes to subscribers. It may contain names and numbers, but never a secret. */
export interface EngineEvent {
  /** Event type, such as `kv-v2/data-write`. Uses Vault's name if one exists. */
  readonly type: string;
  /** API path of the request, relative to the mount. */
  readonly path: string;
  /**
   * Path for reading the affected data; defaults to `path`. The event is sent only to clients that have permission to
   * subscribe to this path.
   */
  readonly dataPath?: string;
  readonly metadata?: { readonly [name: string]: string };
  /**
   * Event metadata that is known only after the write is applied, such as a new version number. Maps each metadata name
   * to a property of the object that the engine's `apply` function returns.
   */
  readonly fromResult?: { readonly [name: string]: string };
}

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
