import { LockstepError } from '@lockstep/contract/errors';
import { templateDepthMax } from '../limits.ts';

/** A parsed template, in the subset of Go's template language that Vault's username templates use. */
export type Template = readonly (string | Pipeline)[];

/** Each stage's result is the last argument of the next. */
export type Pipeline = readonly Stage[];
/** A function with its arguments, or one value. */
export type Stage = readonly Term[];
export type Term =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'number'; readonly number: number }
  /** A field reference, such as `.RoleName`. */
  | { readonly kind: 'field'; readonly name: string }
  | { readonly kind: 'function'; readonly name: string }
  | { readonly kind: 'pipeline'; readonly pipeline: Pipeline };

/**
 * Parses a template. Throws `invalid-input` for unsupported syntax; usernames need no conditions, loops or variables.
 */
export function parseTemplate(text: string): Template {
  const parts: (string | Pipeline)[] = [];
  let at = 0;
  while (at < text.length) {
    const open = text.indexOf('{{', at);
    if (open < 0) {
      parts.push(text.slice(at));
      break;
    }
    const tokens = new Tokens(text, open + 2);
    const before = text.slice(at, open);
    parts.push(tokens.trimsBefore ? before.trimEnd() : before, pipelineOf(tokens, '}}', 0));
    at = tokens.at;
  }
  return parts.filter((part) => part !== '');
}

const token = /\s*(?:(\}\}|[()|])|"((?:[^"\\]|\\.)*)"|`([^`]*)`|(-?\d+)(?![\w.])|\.(\w+)|([A-Za-z_]\w*))/y;

class Tokens {
  readonly #text: string;
  readonly trimsBefore: boolean;
  at: number;

  constructor(text: string, at: number) {
    this.#text = text;
    this.trimsBefore = text[at] === '-' && /\s/.test(text[at + 1] ?? '');
    this.at = this.trimsBefore ? at + 1 : at;
  }

  next(): { readonly mark: string } | Term {
    token.lastIndex = this.at;
    const found = token.exec(this.#text);
    if (found === null) return refuse(this.#text.slice(this.at, this.at + 20).trim());
    this.at = token.lastIndex;
    const [, mark, quoted, raw, number, field, name] = found;
    if (mark !== undefined) return { mark };
    if (quoted !== undefined) return { kind: 'text', text: unescaped(quoted) };
    if (raw !== undefined) return { kind: 'text', text: raw };
    if (number !== undefined) return { kind: 'number', number: Number(number) };
    if (field !== undefined) return { kind: 'field', name: field };
    return { kind: 'function', name: name ?? '' };
  }
}

function unescaped(quoted: string): string {
  return quoted.replace(/\\(.)/g, (_, escaped: string) => (escaped === 'n' ? '\n' : escaped === 't' ? '\t' : escaped));
}

function pipelineOf(tokens: Tokens, end: '}}' | ')', depth: number): Pipeline {
  if (depth > templateDepthMax) return refuse('parentheses are nested too deeply');
  const stages: Term[][] = [[]];
  for (;;) {
    const next = tokens.next();
    const stage = stages.at(-1) ?? [];
    if (!('mark' in next)) stage.push(next);
    else if (next.mark === '(') stage.push({ kind: 'pipeline', pipeline: pipelineOf(tokens, ')', depth + 1) });
    else if (stage.length === 0) refuse(`expected a value before "${next.mark}"`);
    else if (next.mark === '|') stages.push([]);
    else if (next.mark === end) return stages;
    else refuse(`unmatched "${next.mark}"`);
  }
}

export function refuse(why: string): never {
  throw new LockstepError('invalid-input', `unable to parse template: ${why === '' ? 'unclosed action' : why}`);
}
