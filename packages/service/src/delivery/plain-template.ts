import { Output, type Token, TypeGuards, type Value } from 'liquidjs';
import type { TemplateFormat } from './file-spec.ts';
import { parseTemplate } from './parse-template.ts';

const encodingFilters: ReadonlySet<string> = new Set([
  'base64_decode',
  'base64_encode',
  'escape',
  'indent',
  'json',
  'properties',
  'shell',
  'strip',
  'url_encode',
  'yaml',
]);

/**
 * Returns the first line of a valid template that can test a value, or undefined if the template is plain. A plain template
 * only inserts fields, each with an optional constant `default` and one filter that encodes it.
 *
 * The size limits reveal the length of any output. So a filter that cannot fail is not enough: `remove: "a"` counts a letter,
 * and each chain of `base64_encode` and `url_encode` yields other bits.
 */
export function findValueTest({ text, sourceNames }: TemplateFormat): number | undefined {
  const found = parseTemplate(text, sourceNames).find((node) =>
    node instanceof Output
      ? !isPlainOutput(node.value)
      : TypeGuards.isTagToken(node.token) && !['comment', 'raw'].includes(node.token.name),
  );
  return found && (found.token.getPosition()[0] ?? 1);
}

function isPlainOutput({ initial: { postfix }, filters }: Value): boolean {
  const encoders = filters.slice(filters[0]?.name === 'default' ? 1 : 0);
  return (
    postfix.every((token) => isConstant(token) || isNamedField(token)) &&
    filters.every(({ args }) => args.every(isConstant)) &&
    encoders.length <= 1 &&
    encoders.every(({ name, args: [search] }) => encodingFilters.has(name) || (name === 'replace' && isQuote(search)))
  );
}

const isConstant = (token: unknown): boolean =>
  TypeGuards.isQuotedToken(token) || TypeGuards.isNumberToken(token) || TypeGuards.isLiteralToken(token);
const isQuote = (token: unknown): boolean => TypeGuards.isQuotedToken(token) && ['"', "'"].includes(token.content);
const isNamedField = (token: Token): boolean =>
  TypeGuards.isPropertyAccessToken(token) && token.props.every((one) => TypeGuards.isWordToken(one) || isConstant(one));
