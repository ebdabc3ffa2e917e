import { literalKey } from '@lockstep/reports/cluster-file';
import { parseBoundedYaml } from '@lockstep/yaml/bounded-yaml';
import { yamlFileBytesMax } from '@lockstep/yaml/limits';
import { type Document, isNode, isPair, type Scalar, visit } from 'yaml';
import { createLocalError } from '../../program/failure.ts';
import { readTextFile } from '../../program/text-input.ts';

export interface ParsedYamlFile {
  readonly document: Document;
  /** Returns a YAML node's source location, such as `cluster.yaml:12`. */
  readonly placeOf: (node: unknown) => string;
}

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?$/;

/** Reads a cluster file, which may be larger than other input. */
export function readClusterFileText(file: string): string {
  return readTextFile(file, { bytesMax: yamlFileBytesMax });
}

/**
 * Parses YAML and rejects values that parsing would silently change, such as `0123`. Below the key `literal`, a number
 * in JSON's syntax is kept as it is written. Errors give the line number but never quote the file, which may contain
 * secrets.
 */
export function parseStrictYaml(file: string, text: string, tokensMax?: number): ParsedYamlFile {
  const { document, lines } = parseYamlFile(file, text, tokensMax);
  const placeOf = (node: unknown): string => `${file}:${lines.linePos((isNode(node) && node.range?.[0]) || 0).line}`;
  visit(document, {
    Scalar: (position, scalar, ancestors) => {
      if (!isLossyNumber(scalar)) return;
      const isLiteral = position !== 'key' && ancestors.some((node) => isPair(node) && String(node.key) === literalKey);
      if (!isLiteral || !jsonNumber.test(scalar.source ?? ''))
        throw createLocalError(`${placeOf(scalar)}: YAML would not keep this number as it is written: quote it`);
      scalar.value = JSON.rawJSON(scalar.source ?? '');
    },
  });
  try {
    document.toJS();
  } catch {
    throw createLocalError(`${file}: a merge key refers to a value that is not a map`);
  }
  return { document, placeOf };
}

/**
 * Rejects a word such as `True` or `NULL` below a node that holds a secret. A program would get it in another spelling,
 * or not at all.
 */
export function requireWordsAsWritten({ placeOf }: ParsedYamlFile, node: unknown): void {
  if (!isNode(node)) return;
  visit(node, {
    Scalar: (_position, scalar) => {
      if (typeof scalar.value !== 'string' && /^(?:True|TRUE|False|FALSE|Null|NULL)$/.test(scalar.source ?? ''))
        throw createLocalError(`${placeOf(scalar)}: YAML would not keep this word as it is written: quote it`);
    },
  });
}

/** Like `parseStrictYaml`, but checks only the syntax and the limits. */
export function parseYamlFile(file: string, text: string, tokensMax?: number): ReturnType<typeof parseBoundedYaml> {
  return parseBoundedYaml(text, {
    schema: 'core',
    tokensMax,
    createError: (problem, { line, col }) =>
      createLocalError(`${file}:${line}: invalid YAML at column ${col}: ${problem}`),
  });
}

/** Returns whether parsing changes a number's text, as for `0123`, `1e3`, `.inf`, `1.10` or too many digits. */
function isLossyNumber({ value, source }: Scalar): boolean {
  return typeof value === 'number' && String(value) !== source;
}
