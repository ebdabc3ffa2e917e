import { LockstepError } from '@lockstep/contract/errors';
import { templateDepthMax } from '../limits.ts';

/** A parsed template, in the subset of Go's template language that Vault's username templates use. */
export type Template = readonly (string | TemplatePipeline)[];

/** A sequence of stages joined by `|`. Each stage's result is the last argument of the next. */
export type TemplatePipeline = readonly PipelineStage[];
/** A function with its arguments, or one value. */
export type PipelineStage = readonly TemplateTerm[];
export type TemplateTerm =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'number'; readonly number: number }
  /** A field reference, such as `.RoleName`. */
  | { readonly kind: 'field'; readonly name: string }
  | { readonly kind: 'function'; readonly name: string }
  | { readonly kind: 'pipeline'; readonly pipeline: TemplatePipeline };

/**
 * Parses a template. Throws `invalid-input` for unsupported syntax; usernames need no conditions, loops or variables.
 */
export function parseTemplate(text: string): Template {
  const parts: (string | TemplatePipeline)[] = [];
  let offset = 0;
  while (offset < text.length) {
    const open = text.indexOf('{{', offset);
    if (open < 0) {
      parts.push(text.slice(offset));
      break;
    }
    const tokens = new Tokenizer(text, open + 2);
    const before = text.slice(offset, open);
    parts.push(tokens.trimsBefore ? before.trimEnd() : before, parsePipeline(tokens, '}}', 0));
    offset = tokens.offset;
  }
  return parts.filter((part) => part !== '');
}

const token = /\s*(?:(\}\}|[()|])|"((?:[^"\\]|\\.)*)"|`([^`]*)`|(-?\d+)(?![\w.])|\.(\w+)|([A-Za-z_]\w*))/y;

class Tokenizer {
  readonly #text: string;
  readonly trimsBefore: boolean;
  offset: number;

  constructor(text: string, offset: number) {
    this.#text = text;
    this.trimsBefore = text[offset] === '-' && /\s/.test(text[offset + 1] ?? '');
    this.offset = this.trimsBefore ? offset + 1 : offset;
  }

  next(): { readonly mark: string } | TemplateTerm {
    token.lastIndex = this.offset;
    const match = token.exec(this.#text);
    if (match === null) return throwTemplateError(this.#text.slice(this.offset, this.offset + 20).trim());
    this.offset = token.lastIndex;
    const [, mark, quoted, raw, number, field, name] = match;
    if (mark !== undefined) return { mark };
    if (quoted !== undefined) return { kind: 'text', text: unescapeString(quoted) };
    if (raw !== undefined) return { kind: 'text', text: raw };
    if (number !== undefined) return { kind: 'number', number: Number(number) };
    if (field !== undefined) return { kind: 'field', name: field };
    return { kind: 'function', name: name ?? '' };
  }
}

function unescapeString(quoted: string): string {
  return quoted.replace(/\\(.)/g, (_, escaped: string) => (escaped === 'n' ? '\n' : escaped === 't' ? '\t' : escaped));
}

function parsePipeline(tokens: Tokenizer, end: '}}' | ')', depth: number): TemplatePipeline {
  if (depth > templateDepthMax) return throwTemplateError('parentheses are nested too deeply');
  const stages: TemplateTerm[][] = [[]];
  for (;;) {
    const next = tokens.next();
    const stage = stages.at(-1) ?? [];
    if (!('mark' in next)) stage.push(next);
    else if (next.mark === '(') stage.push({ kind: 'pipeline', pipeline: parsePipeline(tokens, ')', depth + 1) });
    else if (stage.length === 0) throwTemplateError(`expected a value before "${next.mark}"`);
    else if (next.mark === '|') stages.push([]);
    else if (next.mark === end) return stages;
    else throwTemplateError(`unmatched "${next.mark}"`);
  }
}

export function throwTemplateError(reason: string): never {
  throw new LockstepError('invalid-input', `unable to parse template: ${reason === '' ? 'unclosed action' : reason}`);
}
