import { fieldError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';

export interface Labels {
  readonly [key: string]: unknown;
}
type Requirement = (labels: Labels) => boolean;

/**
 * Parses a JSON Kubernetes LabelSelector (`matchLabels`, `matchExpressions`) into a predicate. Throws a field error if
 * it is malformed or empty, since an empty selector would match every namespace.
 */
export function parseLabelSelector(field: string, json: string): Requirement {
  const refuse = (rule: string, cause?: unknown): never => {
    throw fieldError(field, rule, { cause });
  };
  let selector: unknown;
  try {
    selector = JSON.parse(json);
  } catch (cause) {
    return refuse('must be a label selector in JSON, such as {"matchLabels":{"team":"web"}}', cause);
  }
  if (!isObject(selector)) return refuse('must be an object');
  const { matchLabels = {}, matchExpressions = [], ...unknown } = selector;
  const [unknownKey] = Object.keys(unknown);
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
  if (requirements.length === 0) return refuse('must not be empty');
  return (labels) => requirements.every((matches) => matches(labels));
}

function parseRequirement(expression: unknown): Requirement | undefined {
  if (!isObject(expression)) return undefined;
  const { key, operator, values = [] } = expression;
  if (typeof key !== 'string' || !Array.isArray(values)) return undefined;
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
