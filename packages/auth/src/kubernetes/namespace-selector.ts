import { fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { Lexer, parse, Parser } from 'yaml';

/**
 * Maximum lexemes (YAML tokens, including whitespace) in a label selector. This bounds parsing time: the parser spends
 * about 25 µs on each malformed lexeme.
 */
const labelSelectorLexemesMax = 2048;
/** Maximum nesting depth of a label selector. Valid selectors need at most 6 levels. */
const labelSelectorDepthMax = 16;

export interface Labels {
  readonly [key: string]: unknown;
}
type Requirement = (labels: Labels) => boolean;

/**
 * Parses a Kubernetes LabelSelector in JSON or YAML into a predicate. Throws a field error if
 * it is malformed or empty, since an empty selector would match every namespace.
 */
export function parseLabelSelector(field: string, text: string): Requirement {
  const refuse = (rule: string, cause?: unknown): never => {
    throw fieldError(field, rule, { cause });
  };
  if (isTooComplex(text)) return refuse('is nested too deeply or has too many elements');
  let selector: unknown;
  try {
    // Parse all values as strings, because labels are strings even if they look like numbers or booleans. The YAML
    // parser also accepts JSON.
    selector = parse(text, {
      schema: 'failsafe',
      customTags: ['null'],
      maxAliasCount: 0,
      stringKeys: true,
      prettyErrors: false,
      logLevel: 'error',
    });
  } catch (cause) {
    return refuse('must be a label selector in JSON or YAML, such as {"matchLabels":{"team":"web"}}', cause);
  }
  if (!isObject(selector)) return refuse('must be an object');
  const matchLabels = selector['matchLabels'] ?? {};
  const matchExpressions = selector['matchExpressions'] ?? [];
  const unknownKey = Object.keys(selector).find((key) => key !== 'matchLabels' && key !== 'matchExpressions');
  if (unknownKey !== undefined) return refuse(`has "${unknownKey}"; it can have matchLabels and matchExpressions`);
  if (!isObject(matchLabels) || Object.values(matchLabels).some((value) => typeof value !== 'string'))
    return refuse('must have string values in matchLabels');
  if (!Array.isArray(matchExpressions)) return refuse('must have a list in matchExpressions');
  const requirements = [
    ...Object.entries(matchLabels).map(
      ([key, value]): Requirement =>
        (labels) =>
          getLabel(labels, key) === value,
    ),
    ...matchExpressions.map((expression) => parseRequirement(expression) ?? refuse('has an invalid matchExpression')),
  ];
  if (requirements.length === 0)
    return refuse('must not be empty; to allow all namespaces, set bound_service_account_namespaces to *');
  return (labels) => requirements.every((matches) => matches(labels));
}

/**
 * Reports whether YAML text is too long or too deeply nested to parse. This scan takes linear time, whereas full
 * parsing gets much slower with depth.
 */
function isTooComplex(text: string): boolean {
  const parser = new Parser();
  let count = 0;
  for (const token of new Lexer().lex(text)) {
    Array.from(parser.next(token));
    if (++count > labelSelectorLexemesMax || parser.stack.length > labelSelectorDepthMax) return true;
  }
  return false;
}

function parseRequirement(expression: unknown): Requirement | undefined {
  if (!isObject(expression)) return undefined;
  const { key, operator } = expression;
  const values = expression['values'] ?? [];
  if (typeof key !== 'string' || !Array.isArray(values) || values.some((value) => typeof value !== 'string'))
    return undefined;
  const isListed: Requirement = (labels) => values.includes(getLabel(labels, key));
  const exists: Requirement = (labels) => getLabel(labels, key) !== undefined;
  switch (operator) {
    case 'In':
      return values.length > 0 ? isListed : undefined;
    case 'NotIn':
      return values.length > 0 ? (labels) => !isListed(labels) : undefined;
    case 'Exists':
      return values.length === 0 ? exists : undefined;
    case 'DoesNotExist':
      return values.length === 0 ? (labels) => !exists(labels) : undefined;
    default:
      return undefined;
  }
}

function getLabel(labels: Labels, key: string): unknown {
  return Object.hasOwn(labels, key) ? labels[key] : undefined;
}
