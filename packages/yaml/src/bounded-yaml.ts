// Parses YAML from an untrusted author. The library's own checks are not used: it compares keys and resolves aliases in
// quadratic time, and its `maxAliasCount` takes cubic time for aliases of empty collections.
import {
  Composer,
  type CST,
  type Document,
  isAlias,
  isCollection,
  isNode,
  isPair,
  isScalar,
  Lexer,
  LineCounter,
  type Node,
  Parser,
  type YAMLError,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';
import { findExceededLimit } from './text-limits.ts';

/** Maximum nesting of YAML, with its aliases expanded. A secret in a cluster file can have 64 levels of its own. */
const yamlDepthMax = 128;
/** Number of characters that each YAML node counts as, in addition to its text, so that empty nodes are limited too. */
const yamlNodeLength = 8;
/**
 * Default maximum of the characters that aliases add to a document. A thousand workloads can share 8 KiB of settings.
 */
const yamlAliasedLengthMax = 8 * 1024 * 1024;
/**
 * Maximum number of keys, values, punctuation marks, comments and line ends. A line such as `ttl: 1h` has four. Each
 * takes some hundred bytes of memory while the document is parsed.
 */
const yamlTokensMax = 2_000_000;

export interface YamlOptions {
  /** With `failsafe`, every scalar is text. */
  readonly schema: 'core' | 'failsafe';
  /** Maximum number of characters that aliases add to the document. */
  readonly aliasedLengthMax?: number | undefined;
  /** A lower limit than `yamlTokensMax`. */
  readonly tokensMax?: number | undefined;
  /** Builds the error to throw. `problem` never quotes the text. Lines and columns start at 1. */
  readonly createError: (problem: string, position: { readonly line: number; readonly col: number }) => Error;
}

type Fail = (problem: string, offset: number | undefined) => never;

const tooDeep = `more than ${yamlDepthMax} levels of nesting`;

/**
 * Parses one YAML document with merge keys, in time proportional to its length. Further documents must be empty.
 *
 * @returns A document in which each alias is replaced by its anchor's node, and the index of its lines.
 */
export function parseBoundedYaml(
  text: string,
  { schema, aliasedLengthMax = yamlAliasedLengthMax, tokensMax = yamlTokensMax, createError }: YamlOptions,
): { readonly document: Document; readonly lines: LineCounter } {
  const lines = new LineCounter();
  const fail: Fail = (problem, offset = 0) => {
    throw createError(problem, lines.linePos(offset));
  };
  // The library would read such a file as one line, which may be a comment.
  if (text.trimEnd().includes('\r') && !text.includes('\n'))
    throw createError('lines that end with CR instead of LF or CRLF', { line: 1, col: text.indexOf('\r') + 1 });
  const exceeded = findExceededLimit(text, tokensMax);
  if (exceeded !== undefined) throw createError(exceeded.problem, exceeded.position);
  const [document, second] = composeDocuments(parseTokens(text, lines, fail), schema);
  if (document === undefined || second !== undefined) return fail('multiple docs', second?.range?.[0]);
  const error = document.errors[0] ?? document.warnings[0];
  if (error !== undefined) fail(describeSyntaxError(error, text), error.pos[0]);
  new AliasResolver(aliasedLengthMax, fail).resolve(document.contents);
  return { document, lines };
}

/** Reports whether a document has nothing but comments, as after a last `---`. */
export function isEmptyDocument({ contents, errors }: Document): boolean {
  return (
    errors.length === 0 && (contents === null || (isScalar(contents) && contents.range?.[0] === contents.range?.[1]))
  );
}

function describeSyntaxError({ code, pos: [start] }: YAMLError, text: string): string {
  const problem = code.toLowerCase().replaceAll('_', ' ');
  const [line = ''] = text.slice(text.lastIndexOf('\n', start) + 1).split('\n', 1);
  // Text that was copied from a web page has these, and they look like spaces.
  return line.includes('\u00A0') ? `${problem}, perhaps because of a no-break space` : problem;
}

function parseTokens(text: string, lines: LineCounter, fail: Fail): readonly CST.Token[] {
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    tokens.push(...parser.next(lexeme));
    if (parser.stack.length > yamlDepthMax) fail(tooDeep, parser.offset);
  }
  return [...tokens, ...parser.end()];
}

/** Returns the first two documents that are not empty, or else one that is. */
function composeDocuments(
  tokens: readonly CST.Token[],
  schema: YamlOptions['schema'],
): readonly (Document | undefined)[] {
  // The known tags include `!!omap`, which also compares its keys in quadratic time.
  const composer = new Composer({ schema, merge: true, uniqueKeys: false, resolveKnownTags: false });
  // The library can create an Error for every character, and their stack traces would take most of the time.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    const documents: Document[] = [];
    let empty: Document | undefined;
    for (const document of composer.compose(tokens, true)) {
      if (isEmptyDocument(document)) empty ??= document;
      else documents.push(document);
      if (documents.length === 2) break;
    }
    return documents.length > 0 ? documents : [empty];
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}

/** A node, with the length and depth that it has when its aliases are expanded. */
interface ResolvedNode {
  readonly node: unknown;
  readonly length: number;
  readonly depth: number;
}

/** Visits each node once, replaces aliases, and rejects duplicate keys. */
class AliasResolver {
  readonly #anchors = new Map<string, Node>();
  /** The anchored nodes that have been visited completely. An alias of any other would form a cycle. */
  readonly #resolved = new Map<Node | undefined, ResolvedNode>();
  readonly #fail: Fail;
  #remainingLength: number;

  constructor(aliasedLengthMax: number, fail: Fail) {
    this.#remainingLength = aliasedLengthMax;
    this.#fail = fail;
  }

  resolve(node: unknown): ResolvedNode {
    if (!isNode(node)) return { node, length: yamlNodeLength, depth: 0 };
    const [start = 0, end = 0] = node.range ?? [];
    if (isAlias(node)) {
      const target =
        this.#resolved.get(this.#anchors.get(node.source)) ??
        this.#fail('an alias is undefined or circular; quote text that starts with *', start);
      this.#remainingLength -= target.length;
      return this.#remainingLength < 0 ? this.#fail('the aliases expand too far', start) : target;
    }
    if (isScalar(node) && node.type === 'PLAIN' && /^[\w./-]+:\u00A0/.test(node.source ?? ''))
      this.#fail('a no-break space follows a key', start);
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, node);
    const resolved = isCollection(node)
      ? this.#resolveCollection(node)
      : { node, length: yamlNodeLength + end - start, depth: 0 };
    if (resolved.depth > yamlDepthMax) this.#fail(tooDeep, start);
    if (node.anchor !== undefined) this.#resolved.set(node, resolved);
    return resolved;
  }

  #resolveCollection(node: YAMLMap | YAMLSeq): ResolvedNode {
    let length = yamlNodeLength;
    let depth = 1;
    const resolveChild = (child: unknown): unknown => {
      const resolved = this.resolve(child);
      length += resolved.length;
      depth = Math.max(depth, resolved.depth + 1);
      return resolved.node;
    };
    const keys = new Set<unknown>();
    node.items = node.items.map((item) => {
      if (!isPair(item)) return resolveChild(item);
      const key = resolveChild(item.key);
      // The library would convert a collection to text again at each level of nesting.
      if (!isScalar(key)) return this.#fail('a key must be text', (isNode(key) ? key : node).range?.[0]);
      if (keys.has(key.value)) this.#fail('duplicate key', key.range?.[0]);
      keys.add(key.value);
      return Object.assign(item, { key, value: resolveChild(item.value) });
    });
    return { node, length, depth };
  }
}
