// Searches for many texts at once, in time that is linear in their length and that of the searched text
// (Aho and Corasick, "Efficient string matching", 1975).

export interface FoundText {
  readonly start: number;
  readonly text: string;
}

interface State {
  readonly id: number;
  /** The state of the longest proper suffix that starts a pattern. Undefined for the root. */
  fallback: State | undefined;
  /** The longest pattern that ends here. */
  pattern: string | undefined;
}

/** Lists the longest pattern that ends at each offset of a text. */
export type TextFinder = (text: string) => readonly FoundText[];

/** Number of the patterns' characters that one step of {@link buildTextFinder} adds. */
const charactersPerStep = 2_048;

/** @param patterns - None may be empty. */
export function createTextFinder(patterns: readonly string[]): TextFinder {
  const steps = buildTextFinder(patterns);
  let step = steps.next();
  while (step.done !== true) step = steps.next();
  return step.value;
}

/** Like {@link createTextFinder}, in short steps between which the caller can let the event loop run. */
export function* buildTextFinder(patterns: readonly string[]): Generator<void, TextFinder> {
  const root: State = { id: 0, fallback: undefined, pattern: undefined };
  const transitions = new Map<number, State>();
  const toKey = ({ id }: State, code: number): number => id * 0x1_0000 + code;
  const advance = (from: State | undefined, code: number): State => {
    for (let state = from; state !== undefined; state = state.fallback) {
      const next = transitions.get(toKey(state, code));
      if (next !== undefined) return next;
    }
    return root;
  };

  // States are added in the order of their depth, so each one's fallback exists already.
  let open = patterns.map((pattern) => ({ pattern, state: root }));
  let added = 0;
  for (let depth = 0; open.length > 0; depth++) {
    for (const cursor of open) {
      added += 1;
      if (added % charactersPerStep === 0) yield;
      const code = cursor.pattern.charCodeAt(depth);
      const key = toKey(cursor.state, code);
      let next = transitions.get(key);
      if (next === undefined) {
        const fallback = advance(cursor.state.fallback, code);
        next = { id: transitions.size + 1, fallback, pattern: fallback.pattern };
        transitions.set(key, next);
      }
      if (cursor.pattern.length === depth + 1) next.pattern = cursor.pattern;
      cursor.state = next;
    }
    open = open.filter(({ pattern }) => pattern.length > depth + 1);
  }

  return (text) => {
    const found: FoundText[] = [];
    let state = root;
    for (let at = 0; at < text.length && transitions.size > 0; at++) {
      state = advance(state, text.charCodeAt(at));
      if (state.pattern !== undefined) found.push({ start: at + 1 - state.pattern.length, text: state.pattern });
    }
    return found;
  };
}
