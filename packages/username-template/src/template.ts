import { templateDepthMax } from './limits.ts';
import { requireFunction } from './functions.ts';
import { type Token, tokenize } from './tokenize.ts';
import { requireString, throwTemplateError, type Value } from './values.ts';

/** A parsed template in the language of Go's text/template. */
export interface Template {
  readonly body: readonly TemplateNode[];
  /** Templates declared with `define` or `block`, by name. */
  readonly definitions: ReadonlyMap<string, readonly TemplateNode[]>;
}

export type TemplateNode =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'action'; readonly pipeline: Pipeline }
  | { readonly kind: 'template'; readonly name: string; readonly pipeline: Pipeline }
  | { readonly kind: 'break' | 'continue' }
  | TemplateControlFlowNode;

export interface TemplateControlFlowNode {
  readonly kind: 'if' | 'with' | 'range';
  readonly pipeline: Pipeline;
  readonly body: readonly TemplateNode[];
  readonly otherwise: readonly TemplateNode[];
}

export interface Pipeline {
  /** Variable that receives the result, with `:=` if it is a declaration and otherwise with `=`. */
  readonly variable?: { readonly name: string; readonly isDeclaration: boolean };
  /** Commands joined by `|`. Each is a value or a function call, whose last argument is the previous result. */
  readonly commands: readonly (readonly [Term, ...Term[]])[];
}

export type Term =
  | { readonly kind: 'literal'; readonly value: Value }
  /** A variable or dot, optionally with a field: `$name`, `.`, `.RoleName` or `$.RoleName`. */
  | { readonly kind: 'reference'; readonly variable: string; readonly field: string }
  | { readonly kind: 'function'; readonly name: string }
  | { readonly kind: 'pipeline'; readonly pipeline: Pipeline };

/** Parses a template. Throws `invalid-input` for a syntax error or an unknown function. */
export function parseTemplate(text: string): Template {
  const input: Input = { parts: tokenize(text), definitions: new Map(), isInLoop: false };
  const body = parseNodes(input);
  if (input.parts.length > 0) throwTemplateError('unexpected {{else}} or {{end}}');
  return { body, definitions: input.definitions };
}

interface Input {
  /** The text and actions that remain to be parsed. */
  readonly parts: (string | Token[])[];
  readonly definitions: Map<string, readonly TemplateNode[]>;
  readonly isInLoop: boolean;
}

/** Parses up to the next unmatched `else` or `end`, without consuming it. */
function parseNodes(input: Input): readonly TemplateNode[] {
  const nodes: TemplateNode[] = [];
  for (let [part] = input.parts; part !== undefined; [part] = input.parts) {
    if (typeof part !== 'string' && ['else', 'end'].includes(getSymbol(part[0]))) break;
    input.parts.shift();
    nodes.push(typeof part === 'string' ? { kind: 'text', text: part } : parseAction(part, input));
  }
  return nodes;
}

function parseAction(tokens: Token[], input: Input): TemplateNode {
  const kind = getSymbol(tokens[0]);
  if (kind === 'if' || kind === 'with' || kind === 'range') {
    const pipeline = parsePipeline(tokens.slice(1), 0);
    const body = parseNodes({ ...input, isInLoop: input.isInLoop || kind === 'range' });
    return { kind, pipeline, body, otherwise: parseElse(kind, input) };
  }
  if (kind === 'break' || kind === 'continue')
    return input.isInLoop && tokens.length === 1 ? { kind } : throwTemplateError(`unexpected {{${kind}}}`);
  if (kind !== 'define' && kind !== 'block' && kind !== 'template')
    return { kind: 'action', pipeline: parsePipeline(tokens, 0) };
  const [, first, ...argument] = tokens;
  const name = requireString(first?.kind === 'literal' ? first.value : undefined);
  if (kind !== 'template') input.definitions.set(name, parseThroughEnd({ ...input, isInLoop: false }));
  if (kind === 'define') return { kind: 'text', text: '' };
  return { kind: 'template', name, pipeline: argument.length === 0 ? { commands: [] } : parsePipeline(argument, 0) };
}

function parseElse(kind: TemplateControlFlowNode['kind'], input: Input): readonly TemplateNode[] {
  const [next] = input.parts;
  if (!Array.isArray(next) || getSymbol(next[0]) !== 'else') return parseThroughEnd(input);
  input.parts.shift();
  if (next.length === 1) return parseThroughEnd(input);
  // `else if` and `else with` share the `end` of the first branch.
  if (kind === 'range' || getSymbol(next[1]) !== kind) throwTemplateError('unexpected text after else');
  return [parseAction(next.slice(1), input)];
}

function parseThroughEnd(input: Input): readonly TemplateNode[] {
  const nodes = parseNodes(input);
  const end = input.parts.shift();
  return Array.isArray(end) && end.length === 1 && getSymbol(end[0]) === 'end'
    ? nodes
    : throwTemplateError('expected {{end}}');
}

/** Consumes all tokens or, within parentheses (`depth` above 0), those through the closing parenthesis. */
function parsePipeline(tokens: Token[], depth: number): Pipeline {
  if (depth > templateDepthMax) throwTemplateError('parentheses are nested too deeply');
  const name = getSymbol(tokens[0]);
  const operator = getSymbol(tokens[1]);
  const hasVariable = /^\$\w*$/.test(name) && (operator === ':=' || operator === '=');
  if (hasVariable) tokens.splice(0, 2);
  const commands: [Term, ...Term[]][] = [];
  let end: string;
  do {
    const command: [Term, ...Term[]] = [parseTerm(tokens, depth)];
    while (tokens.length > 0 && !['|', ')'].includes(getSymbol(tokens[0]))) command.push(parseTerm(tokens, depth));
    commands.push(command);
    end = getSymbol(tokens.shift());
  } while (end === '|');
  if (end !== (depth === 0 ? '' : ')')) throwTemplateError('unmatched parenthesis');
  return { commands, ...(hasVariable ? { variable: { name, isDeclaration: operator === ':=' } } : {}) };
}

function parseTerm(tokens: Token[], depth: number): Term {
  const token = tokens.shift();
  if (token?.kind === 'literal') return token;
  const text = token?.text ?? '}}';
  if (text === '(') return { kind: 'pipeline', pipeline: parsePipeline(tokens, depth + 1) };
  if (/^[$.]/.test(text)) {
    const [variable, ...fields] = text.split('.');
    return { kind: 'reference', variable: variable || '.', field: fields.join('.') };
  }
  if (!/^\w/.test(text)) throwTemplateError(`expected a value before "${text}"`);
  if (text !== 'and' && text !== 'or') requireFunction(text);
  return { kind: 'function', name: text };
}

function getSymbol(token: Token | undefined): string {
  return token?.kind === 'symbol' ? token.text : '';
}
