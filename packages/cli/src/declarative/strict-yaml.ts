import { type Document, isNode, isScalar, LineCounter, parseDocument, type Scalar, visit } from 'yaml';
import { createLocalError } from '../failure.ts';

export interface ParsedYamlFile {
  readonly document: Document;
  /** Returns a YAML node's source location, such as `cluster.yaml:12`. */
  readonly placeOf: (node: unknown) => string;
}

/**
 * Parses YAML and rejects values that parsing would silently change, such as `0123`. Errors give the line number but
 * never quote the file, which may contain secrets.
 */
export function parseStrictYaml(file: string, text: string): ParsedYamlFile {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge: true });
  const [firstError] = [...document.errors, ...document.warnings];
  if (firstError !== undefined) {
    const { line, col } = lines.linePos(firstError.pos[0]);
    throw createLocalError(
      `${file}:${line}: invalid YAML at column ${col}: ${firstError.code.toLowerCase().replaceAll('_', ' ')}`,
    );
  }
  const placeOf = (node: unknown): string => `${file}:${lines.linePos((isNode(node) && node.range?.[0]) || 0).line}`;
  visit(document, {
    Pair: (_, { key }) => {
      if (!isScalar(key)) throw createLocalError(`${placeOf(key)}: a key must be text`);
    },
    Alias: (_, alias, parents) => {
      const target = alias.resolve(document);
      if (target === undefined || parents.includes(target))
        throw createLocalError(
          `${placeOf(alias)}: an alias needs an earlier anchor outside itself; quote text that starts with *`,
        );
    },
    Scalar: (_, scalar) => {
      if (isLossyNumber(scalar))
        throw createLocalError(`${placeOf(scalar)}: YAML would not keep this number as it is written: quote it`);
    },
  });
  try {
    document.toJS();
  } catch {
    throw createLocalError(`${file}: aliases expand too far, or a merge key refers to a value that is not a map`);
  }
  return { document, placeOf };
}

/** Returns whether parsing changes a number's text, as for `0123`, `1e3`, `.inf`, `1.10` or too many digits. */
function isLossyNumber({ value, source }: Scalar): boolean {
  return typeof value === 'number' && String(value) !== source;
}
