// Renders a Liquid template. A pod's author writes the template and often its secrets, so all work is counted.
// A count, unlike the engine's time limit, gives the same result on a busy machine.
import { isUtf8 } from 'node:buffer';
import type { JsonObject } from '@lockstep/client/client';
import {
  CaptureTag,
  Context,
  Drop,
  defaultOperators,
  type Emitter,
  evalToken,
  ForTag,
  Liquid,
  type Operators,
  type Template,
  toValue,
  toValueSync,
  UndefinedVariableError,
} from 'liquidjs';
import type { TemplateFormat } from '@lockstep/service/delivery/file-spec';
import { fieldListLengthMax, filesBytesMax } from '../workload/limits.ts';
import {
  defaultArguments,
  escapingFilters,
  filters,
  isSearchingFilter,
  measureRepetition,
  toText,
} from '@lockstep/service/delivery/filters';
import { parseTemplate } from '@lockstep/service/delivery/parse-template';
import { locateError, TemplateError } from '@lockstep/service/delivery/template-error';
import { type Chunk, encodeOutputs, markOutputs, OutputValue } from './encoded-outputs.ts';

/**
 * Maximum work of one rendering, which blocks the event loop. A step is a lookup, an operator, a filter or an output.
 */
const templateStepsMax = 200_000;
/** Characters that one step writes or compares. */
const copiedLengthPerStep = 64;
/** Characters that one step of a filter reads or produces, or that one step of a loop evaluates. */
const processedLengthPerStep = 16;
/** Characters other than letters, digits and `_` that one step of a filter escapes. */
const escapedLengthPerStep = 2;
/** Pairs of characters that one step of `contains` may compare. */
const searchComparisonsPerStep = 256;
/** Cost of looking up a missing value, for which the engine creates an exception. */
const missingValueSteps = 32;

/**
 * Returns the content of a file.
 *
 * @param sources - The fields of each source, in the order of `sourceNames`.
 * @throws {TemplateError} If a value is missing or malformed, or the template exceeds a limit.
 */
export function renderTemplate(
  { text, sourceNames }: TemplateFormat,
  sources: readonly JsonObject[],
  budget: Budget = new Budget(),
): Buffer {
  const engine = createEngine(budget);
  const nodes = parseTemplate(text, sourceNames, engine);
  if (text.includes('://') || text.includes('=')) markOutputs(nodes);
  const variables = sourceNames && Object.fromEntries(sourceNames.map((name, index) => [name, sources[index]]));
  const context = new StrictContext(variables ?? sources[0] ?? {}, engine, budget);
  try {
    return renderNodes(nodes, engine, context);
  } catch (error) {
    const isMissing = error instanceof UndefinedVariableError;
    throw locateError(error, isMissing ? explainMissingValue(error, context, sources) : 'a value has the wrong type');
  }
}

/** The steps that the templates of one file have taken. */
export class Budget {
  #steps = 0;

  spend(steps: number): void {
    this.#steps += steps;
    if (this.#steps > templateStepsMax)
      throw new TemplateError(`rendering takes more than ${templateStepsMax} steps; use fewer loops or smaller values`);
  }

  spendOnEscaping(text: string): void {
    this.spend(text.replace(/\w+/g, '').length / escapedLengthPerStep);
  }

  /** Spends the steps of an operation that reads all of `values`. */
  spendOn(values: readonly unknown[], lengthPerStep: number): void {
    for (const value of values) {
      if (typeof value === 'string' || Buffer.isBuffer(value)) this.spend(1 + value.length / lengthPerStep);
      // Serializing an object takes far longer than copying its text.
      else this.spend(1 + JSON.stringify(toValue(value) ?? null).length / 4);
    }
  }
}

function createEngine(budget: Budget): Liquid {
  const operators: Operators = {};
  for (const [name, operate] of Object.entries(defaultOperators)) {
    const isLogical = ['and', 'or', 'not'].includes(name);
    operators[name] = (left: unknown, right: Context, context: Context) => {
      budget.spendOn(isLogical ? [''] : [left, right], processedLengthPerStep);
      // In the worst case, a search compares the whole pattern at each position of the text.
      if (name === 'contains' && (typeof left === 'string' || Buffer.isBuffer(left)))
        budget.spend((left.length * String(toValue(right)).length) / searchComparisonsPerStep);
      return operate(left, right, context);
    };
  }
  // With `templates`, the engine has no access to the file system.
  const engine = new Liquid({ strictVariables: true, lenientIf: true, operators, templates: {} });
  engine.registerTag('for', CountedForTag);
  engine.registerTag('capture', CountedCaptureTag);
  for (const [name, filter] of filters)
    engine.registerFilter(name, (value: unknown, ...given: readonly unknown[]) => {
      const [first, second] = [...given, defaultArguments.get(name)];
      budget.spendOn([value, ...given], processedLengthPerStep);
      if (isSearchingFilter(name))
        budget.spend((toText(value).length * toText(first).length) / searchComparisonsPerStep);
      budget.spend(measureRepetition(name, [value, first, second]) / processedLengthPerStep);
      if (escapingFilters.has(name)) budget.spendOnEscaping(toText(value));
      const result = filter(value, first, second);
      budget.spendOn([result], processedLengthPerStep);
      return result;
    });
  return engine;
}

/** The engine's own emitter writes nothing for a missing value, and cannot write bytes. */
function renderNodes(nodes: Template[], engine: Liquid, context: StrictContext): Buffer {
  const { budget } = context;
  const chunks: Chunk[] = [];
  let byteCount = 0;
  let hasMarkedOutput = false;
  const write = (written: unknown): void => {
    const output = written instanceof OutputValue ? written : undefined;
    const value = output === undefined ? written : output.value;
    budget.spendOn([value], copiedLengthPerStep);
    const bytes = Buffer.isBuffer(value) ? value : Buffer.from(toText(value));
    byteCount += bytes.length;
    requireFileSize(byteCount);
    chunks.push({ bytes, output });
    hasMarkedOutput ||= output !== undefined;
  };
  toValueSync(engine.renderer.renderTemplates(nodes, context, { write, buffer: '' }));
  if (!hasMarkedOutput) return Buffer.concat(chunks.map(({ bytes }) => bytes));
  const encoded = encodeOutputs(chunks, (value) => {
    budget.spendOn([value], processedLengthPerStep);
    budget.spendOnEscaping(value);
  });
  const content = Buffer.concat(encoded);
  requireFileSize(content.length);
  return content;
}

function requireFileSize(byteCount: number): void {
  if (byteCount > filesBytesMax) throw new TemplateError(`the template yields more than ${filesBytesMax} bytes`);
}

const loopProperties: readonly unknown[] = ['index', 'index0', 'first', 'last', 'length'];

/**
 * Treats `null` as missing, and gives a secret no properties but its fields. Liquid would answer `size` with a count.
 */
class StrictContext extends Context {
  readonly budget: Budget;
  /** The value in which a lookup last found nothing. */
  missedIn: unknown;

  constructor(variables: JsonObject, engine: Liquid, budget: Budget) {
    super(variables, engine.options, { sync: true, globals: variables }, { liquid: engine });
    this.budget = budget;
  }

  override readProperty(owner: object, key: PropertyKey | Drop): unknown {
    this.budget.spendOn([key], copiedLengthPerStep);
    const value = typeof key === 'string' || typeof key === 'number' ? this.#find(owner, key) : undefined;
    if (value !== undefined && value !== null) return value;
    this.budget.spend(missingValueSteps);
    this.missedIn = owner;
    return undefined;
  }

  #find(owner: unknown, key: string | number): unknown {
    if (typeof owner !== 'object' || owner === null) return undefined;
    if (Array.isArray(owner) || (owner instanceof Drop && loopProperties.includes(key)))
      return super.readProperty(owner, key);
    return Object.getOwnPropertyDescriptor(owner, key)?.value;
  }
}

class CountedForTag extends ForTag {
  /** The length of the loop's text, which bounds the work of an iteration that is not counted elsewhere. */
  readonly #length: number;

  constructor(...parameters: ConstructorParameters<typeof ForTag>) {
    super(...parameters);
    const [token, remaining] = parameters;
    this.#length = (remaining[0]?.begin ?? token.input.length) - token.begin;
  }

  override *render(context: StrictContext, emitter: Emitter): ReturnType<ForTag['render']> {
    const collection: unknown = yield evalToken(this.collection, context);
    if (
      typeof collection !== 'object' ||
      collection === null ||
      collection instanceof Drop ||
      Buffer.isBuffer(collection)
    )
      throw new TemplateError('a loop needs a secret, a folder, an object or a list');
    context.budget.spend(((Object.keys(collection).length + 1) * this.#length) / processedLengthPerStep);
    yield* super.render(context, emitter);
  }
}

class CountedCaptureTag extends CaptureTag {
  override *render(context: StrictContext): ReturnType<CaptureTag['render']> {
    const bytes = renderNodes(this.templates, this.liquid, context);
    yield Reflect.set(context.bottom(), this.variable, isUtf8(bytes) ? bytes.toString() : bytes);
  }
}

/** Names only a source's fields, or a folder's secrets. Other keys, and the value of `b` in `a[b]`, may be secret. */
function explainMissingValue(
  { token }: UndefinedVariableError,
  { missedIn }: StrictContext,
  sources: readonly JsonObject[],
): string {
  const problem = `${token.getText().slice(0, fieldListLengthMax)} is missing`;
  for (const source of typeof missedIn === 'object' ? sources : []) {
    const dotted = source === missedIn ? suggestBrackets(token.getText(), source) : undefined;
    if (dotted !== undefined) return `${problem}; for a field with a dot in its name, write {{ ${dotted} }}`;
    const names = Object.keys(source).filter((name) => source === missedIn || source[name] === missedIn);
    const list = JSON.stringify(names);
    if (names.length > 0 && list.length <= fieldListLengthMax)
      return source === missedIn ? `${problem}; the secret has ${list}` : `${problem} in ${list.slice(1, -1)}`;
  }
  return problem;
}

/** Rewrites `a.b` as `["a.b"]`, or `s.a.b` as `s["a.b"]`, if the source has such a field. */
function suggestBrackets(expression: string, source: JsonObject): string | undefined {
  const name = [expression, expression.slice(expression.indexOf('.') + 1)].find(
    (one) => one.includes('.') && Object.hasOwn(source, one),
  );
  if (name === undefined || expression.length > fieldListLengthMax) return undefined;
  return `${expression.slice(0, -name.length - 1)}[${JSON.stringify(name)}]`;
}
