// Keeps the values of a template that is a URL or a connection string from changing its structure. The rendered text
// decides where a value lands, because a condition can select one of several URLs.
import { encodeForPlace, listValuePlaces, type ValuePlace } from '@lockstep/contract/value-places';
import { toText } from '@lockstep/service/delivery/filters';
import { TemplateError } from '@lockstep/service/delivery/template-error';
import { AssignTag, CaptureTag, Output, RenderError, type Template, toValueSync, TypeGuards, Value } from 'liquidjs';

/** What a marked output writes in place of its value. */
export class OutputValue {
  readonly value: unknown;
  readonly node: Output;
  readonly isFiltered: boolean;

  constructor(value: unknown, node: Output, isFiltered: boolean) {
    this.value = value;
    this.node = node;
    this.isFiltered = isFiltered;
  }
}

/** A piece of a rendered template. */
export interface Chunk {
  readonly bytes: Buffer;
  /** Set if a marked output wrote it. */
  readonly output: OutputValue | undefined;
}

/** Makes each output that is neither captured nor a quoted text write an {@link OutputValue}. */
export function markOutputs(nodes: readonly Template[]): void {
  const filteredNames = new Set<string>();
  const visit = (node: Template): void => {
    if (node instanceof Output && !isQuotedText(node.value)) markOutput(node, isFiltered(node.value, filteredNames));
    if (node instanceof AssignTag && [...node.arguments()].some((value) => isFiltered(value, filteredNames)))
      for (const name of node.localScope()) filteredNames.add(name.content);
    if (node instanceof CaptureTag) filteredNames.add(node.variable);
    else if (node.children !== undefined) toValueSync(node.children(false, true)).forEach(visit);
  };
  nodes.forEach(visit);
}

/**
 * Returns the bytes of each chunk. If the chunks are one URL or connection string, each value without a filter is
 * encoded for its place.
 *
 * @param charge - Called with each value before it is encoded.
 * @throws {RenderError} If such a value is ambiguous, or would change the structure.
 */
export function encodeOutputs(chunks: readonly Chunk[], charge: (text: string) => void): readonly Buffer[] {
  const places = listValuePlaces(listTexts(chunks), 'whole text').values();
  return chunks.map(({ bytes, output }) => {
    const place = output && places.next().value;
    if (output === undefined || place === undefined || output.isFiltered) return bytes;
    try {
      const text = toText(output.value);
      charge(text);
      return Buffer.from(encodeValue(text, place, output.node));
    } catch (error) {
      throw error instanceof Error ? new RenderError(error, output.node) : error;
    }
  });
}

function markOutput(node: Output, hasFilter: boolean): void {
  const render = node.render.bind(node);
  node.render = (context, emitter) =>
    render(context, { write: (value: unknown) => emitter.write(new OutputValue(value, node, hasFilter)), buffer: '' });
}

/** `{{ "{" }}` is a part of the template's own text. */
function isQuotedText({ initial, filters }: Value): boolean {
  return filters.length === 0 && initial.postfix.length === 1 && TypeGuards.isQuotedToken(initial.postfix[0]);
}

/** `default` only selects a value, so it does not count. */
function isFiltered(value: unknown, filteredNames: ReadonlySet<string>): boolean {
  if (!(value instanceof Value)) return false;
  if (value.filters.some(({ name }) => name !== 'default')) return true;
  const [first] = value.initial.postfix;
  const root = TypeGuards.isPropertyAccessToken(first) ? first.props[0] : undefined;
  return TypeGuards.isWordToken(root) && filteredNames.has(root.content);
}

/** Returns the text before, between and after the marked outputs. */
function listTexts(chunks: readonly Chunk[]): readonly string[] {
  const texts: string[] = [];
  let text = '';
  for (const { bytes, output } of chunks) {
    if (output === undefined) text += bytes.toString();
    else {
      texts.push(text);
      text = '';
    }
  }
  return [...texts, text];
}

function encodeValue(value: string, place: ValuePlace, { token }: Output): string {
  const insertion = encodeForPlace(value, place);
  const name = describeOutput(token.content);
  const rawAdvice = 'the filter raw to insert it as it is';
  switch (insertion.kind) {
    case 'text':
      return insertion.text;
    case 'ambiguous':
      throw new TemplateError(
        `${name} is ambiguous in a URL; add the filter url_encode to percent-encode it, or ${rawAdvice}`,
      );
    case 'refused':
      throw new TemplateError(
        `${name} is in ${insertion.within}, where that value ${insertion.problem}, or add ${rawAdvice}`,
      );
    default:
      return insertion satisfies never;
  }
}

/** Any other expression may quote a secret. */
function describeOutput(expression: string): string {
  return /^[\w.-]{1,100}$/.test(expression) ? expression : 'a value';
}
