// Parses the subset of Liquid that templates may use. Liquid ignores much that it does not understand, so this file
// refuses it.
import {
  ForTag,
  Liquid,
  Output,
  ParseError,
  Parser,
  type Template,
  type Token,
  Tokenizer,
  type TopLevelToken,
  TypeGuards,
  Value,
} from 'liquidjs';
import { filesVariable } from './files-variable.ts';
import { defaultArguments, filters } from './filters.ts';
import { locateError, TemplateError } from './template-error.ts';

/** Maximum nesting of blocks. The lookup of a variable searches every enclosing block. */
const templateDepthMax = 16;

/** None of these tags reads a file. */
const tagNames: readonly string[] = ['if', 'unless', 'for', 'assign', 'capture', 'comment', 'raw'];

const argumentCounts = ['no argument', 'one argument', 'two arguments'];
const syntaxProblem = 'the syntax is not valid Liquid, or a block has no end tag';
const goProblem = "the syntax is not valid Liquid; Vault Agent's templates must be converted";

/**
 * Parses a template for `engine`.
 *
 * @param sourceNames - The variables that the template may use, if they are known before its secrets are read.
 * @throws {TemplateError} With the line.
 */
export function parseTemplate(
  text: string,
  sourceNames: readonly string[] | undefined,
  engine: Liquid = new Liquid(),
): Template[] {
  try {
    return new StrictParser(engine, sourceNames).parse(text);
  } catch (error) {
    throw locateError(error, syntaxProblem);
  }
}

class StrictParser extends Parser {
  readonly #sourceNames: readonly string[] | undefined;
  /** The variables that the tags so far have defined. */
  readonly #localNames = new Set(['forloop']);
  #depth = 0;

  constructor(engine: Liquid, sourceNames: readonly string[] | undefined) {
    super(engine);
    this.#sourceNames = sourceNames;
  }

  override parseToken(token: TopLevelToken, remaining: TopLevelToken[]): ReturnType<Parser['parseToken']> {
    try {
      if (TypeGuards.isTagToken(token)) this.#checkTag(token.name, token.args);
      this.#depth += 1;
      const node = super.parseToken(token, remaining);
      this.#depth -= 1;
      this.#checkNode(node);
      return node;
    } catch (error) {
      throw error instanceof TemplateError ? new ParseError(error, token) : error;
    }
  }

  #checkTag(name: string, text: string): void {
    if (!tagNames.includes(name))
      throw new TemplateError(`the tag "${name}" is unknown or misplaced; the tags are ${tagNames.join(', ')}`);
    if (this.#depth >= templateDepthMax) throw new TemplateError(`blocks can have ${templateDepthMax} levels at most`);
    if (['for', 'assign', 'capture'].includes(name)) this.#localNames.add(new Tokenizer(text).readIdentifier().content);
  }

  #checkNode(node: Template): void {
    if (hasIgnoredText(node)) throw new TemplateError(syntaxProblem);
    if (node instanceof Output && isConstant(node.value))
      throw new TemplateError('the value is a constant; for a field with such a name, write it like ["empty"]');
    if (node instanceof Output && node.value.initial.postfix.some(isOrOperator))
      throw new TemplateError('"or" yields true or false; for a fallback value, use the filter default');
    if (node instanceof ForTag && Object.keys(node.hash.hash).length > 0)
      throw new TemplateError('a loop takes no options, such as limit');
    for (const argument of node.arguments?.() ?? []) {
      if (argument instanceof Value) this.#checkValue(argument);
      else this.#checkOperand(argument);
    }
  }

  #checkValue({ initial: { postfix }, filters: used }: Value): void {
    const binaryCount = postfix.filter((token) => TypeGuards.isOperatorToken(token) && token.operator !== 'not').length;
    const operands = postfix.filter((token) => TypeGuards.isValueToken(token));
    if (operands.length !== binaryCount + 1) throw new TemplateError(goProblem);
    for (const operand of operands) this.#checkOperand(operand);
    for (const { name, args } of used) {
      const filter = filters.get(name);
      if (filter === undefined)
        throw new TemplateError(`the filter "${name}" is unknown; the filters are ${[...filters.keys()].join(', ')}`);
      const positional = args.filter((argument) => TypeGuards.isValueToken(argument));
      const counts = [filter.length - 1, ...(defaultArguments.has(name) ? [filter.length - 2] : [])];
      if (!counts.includes(args.length) || positional.length !== args.length)
        throw new TemplateError(`the filter "${name}" takes ${argumentCounts[filter.length - 1]}`);
      for (const argument of positional) this.#checkOperand(argument);
    }
  }

  #checkOperand(token: Token): void {
    if (TypeGuards.isRangeToken(token))
      throw new TemplateError('a range is not supported; loop over a secret or a list');
    if (!TypeGuards.isPropertyAccessToken(token)) return;
    if (token.input[token.begin] === '.') throw new TemplateError(goProblem);
    if (token.variable !== undefined) throw new TemplateError(syntaxProblem);
    for (const property of token.props) this.#checkOperand(property);
    const [root] = token.props;
    const names = this.#sourceNames;
    if (TypeGuards.isWordToken(root) && root.content === filesVariable)
      throw new TemplateError(`write $${filesVariable} as text, without {{ }}`);
    if (TypeGuards.isWordToken(root) && names?.includes(root.content) === false && !this.#localNames.has(root.content))
      throw new TemplateError(`"${root.content}" is not a source; the sources are ${names.join(', ')}`);
  }
}

/** Reports whether the engine has stopped reading before the end of a tag, as it does in `{{ a, b }}`. */
function hasIgnoredText({ token }: Template): boolean {
  if (TypeGuards.isTagToken(token)) return token.name !== 'comment' && token.tokenizer.remaining().trim() !== '';
  if (!TypeGuards.isOutputToken(token)) return false;
  const tokenizer = new Tokenizer(token.content);
  tokenizer.readFilteredValue();
  return tokenizer.remaining().trim() !== '';
}

/**
 * Reports whether a value is a keyword or a number. Liquid reads `{{ empty }}` and `{{ 1 }}` that way, even if a field
 * has the name.
 */
function isConstant({ initial: { postfix } }: Value): boolean {
  return (
    postfix.length === 1 &&
    postfix.every((token) => TypeGuards.isLiteralToken(token) || TypeGuards.isNumberToken(token))
  );
}

const isOrOperator = (token: Token): boolean => TypeGuards.isOperatorToken(token) && token.operator === 'or';
