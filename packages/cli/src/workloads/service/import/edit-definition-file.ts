// Adds a secret's path to the text of `lockstep.yaml`. It only inserts text, so comments and layout stay as they are.
import { isDeepStrictEqual } from 'node:util';
import { isCollection, isMap, isNode, isPair, isScalar, isSeq, type YAMLMap, type YAMLSeq } from 'yaml';
import { parseStrictYaml } from '../../../config/cluster-file/strict-yaml.ts';
import { CliError, createLocalError } from '../../../program/failure.ts';

type Keys = readonly string[];

/**
 * Appends `item` to the list at `keys`, and creates the keys that are missing.
 *
 * @param file - Names the text in errors.
 * @throws {CliError} If an insertion would change anything else, as it does in a list that has an alias.
 */
export function appendToList(file: string, text: string, keys: Keys, item: string): string {
  const { document } = parseStrictYaml(file, text);
  const expected = appendToValue(document.toJS(), keys, item);
  const edited = insert(text, document.contents, keys, item);
  try {
    if (edited !== undefined && isDeepStrictEqual(parseStrictYaml(file, edited).document.toJS(), expected))
      return edited;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
  }
  throw createLocalError(
    `cannot extend ${file} without changing its other entries or its layout`,
    `Nothing was changed. Add ${item} to the list ${keys.join('.')}, and run the command again.`,
  );
}

function appendToValue(value: unknown, [key, ...rest]: Keys, item: string): unknown {
  if (key === undefined) return [...[value ?? []].flat(), item];
  const object = Object(value ?? {});
  return { ...object, [key]: appendToValue(object[key], rest, item) };
}

function insert(text: string, root: unknown, keys: Keys, item: string): string | undefined {
  let node = root;
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n';
  const step = ' '.repeat(/^( +)[^\s#]/m.exec(text)?.[1]?.length ?? 2);
  const splice = (offset: number, inserted: string): string => text.slice(0, offset) + inserted + text.slice(offset);
  const insertLines = (after: number, indent: string, lines: readonly string[]): string => {
    const offset = after === 0 ? 0 : text.indexOf('\n', after - 1) + 1;
    const block = lines.map((line) => indent + line + lineEnd).join('');
    return offset === 0 && text !== '' ? text + lineEnd + block : splice(offset, block);
  };
  const append = (collection: YAMLMap | YAMLSeq, rest: Keys): string => {
    const start = getStart(collection);
    const last = collection.items.at(-1);
    if (collection.flow === true)
      return last === undefined
        ? splice(start + 1, formatFlow(rest, item))
        : splice(getEnd(last), `, ${formatFlow(rest, item)}`);
    const lines = rest.length === 0 ? [`- ${item}`] : formatBlock(rest, item, step);
    return insertLines(getEnd(last), getIndent(text, start), lines);
  };
  if (isEmpty(node)) return insertLines(text.length, '', formatBlock(keys, item, step));
  for (const [depth, key] of keys.entries()) {
    if (!isMap(node)) return undefined;
    const pair = node.items.find((one) => String(one.key) === key);
    if (pair === undefined) return append(node, keys.slice(depth));
    const rest = keys.slice(depth + 1);
    if (isEmpty(pair.value)) {
      const lines = rest.length === 0 ? [`- ${item}`] : formatBlock(rest, item, step);
      return insertLines(getEnd(pair.key), getIndent(text, getStart(pair.key)) + step, lines);
    }
    node = pair.value;
  }
  if (isSeq(node)) return append(node, []);
  if (!isScalar(node)) return undefined;
  // A single path stands for a list.
  const start = getStart(node);
  const end = getEnd(node);
  return `${text.slice(0, start)}[${text.slice(start, end)}, ${item}]${text.slice(end)}`;
}

function formatBlock([key, ...rest]: Keys, item: string, step: string): readonly string[] {
  if (rest.length === 0) return [`${key}: [${item}]`];
  return [`${key}:`, ...formatBlock(rest, item, step).map((line) => step + line)];
}

function formatFlow([key, ...rest]: Keys, item: string): string {
  if (key === undefined) return item;
  return rest.length === 0 ? `${key}: [${item}]` : `${key}: { ${formatFlow(rest, item)} }`;
}

const isEmpty = (node: unknown): boolean => node === null || (isScalar(node) && getStart(node) === getEnd(node));
const getStart = (node: unknown): number => (isNode(node) ? (node.range?.[0] ?? 0) : 0);
const getIndent = (text: string, offset: number): string => ' '.repeat(offset - text.lastIndexOf('\n', offset) - 1);

/** Returns the offset after the last value. The range of a block would include the comments that follow it. */
function getEnd(node: unknown): number {
  // An alias has the position of its anchor, which precedes the key.
  if (isPair(node)) return Math.max(getEnd(node.key), isEmpty(node.value) ? 0 : getEnd(node.value));
  if (isCollection(node) && node.flow !== true) return getEnd(node.items.at(-1));
  return isNode(node) ? (node.range?.[1] ?? 0) : 0;
}
