import { type Document, isNode, isScalar, LineCounter, parseDocument, type Scalar, visit } from 'yaml';
import { localFailure } from '../failure.ts';

export interface StrictYaml {
  readonly document: Document;
  /** `cluster.yaml:12`. */
  readonly placeOf: (node: unknown) => string;
}

/**
 * Parses a file that may hold secrets. Refuses what YAML would silently turn into another value. Errors give the line and never quote the
 * file, which the parser's own messages do.
 */
export function strictYaml(file: string, text: string): StrictYaml {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge: true });
  const [broken] = [...document.errors, ...document.warnings];
  if (broken !== undefined) {
    const { line, col } = lines.linePos(broken.pos[0]);
    throw localFailure(
      `${file}:${line}: invalid YAML at column ${col}: ${broken.code.toLowerCase().replaceAll('_', ' ')}`,
    );
  }
  const placeOf = (node: unknown): string => `${file}:${lines.linePos((isNode(node) && node.range?.[0]) || 0).line}`;
  visit(document, {
    Pair: (_, { key }) => {
      if (!isScalar(key)) throw localFailure(`${placeOf(key)}: a key must be text`);
    },
    Alias: (_, alias, parents) => {
      const target = alias.resolve(document);
      if (target === undefined || parents.includes(target))
        throw localFailure(
          `${placeOf(alias)}: an alias needs an earlier anchor outside itself; quote text that starts with *`,
        );
    },
    Scalar: (_, scalar) => {
      if (isAltered(scalar))
        throw localFailure(`${placeOf(scalar)}: YAML would not keep this number as it is written: quote it`);
    },
  });
  try {
    document.toJS();
  } catch {
    throw localFailure(`${file}: its aliases expand too far, or merge something that is no map`);
  }
  return { document, placeOf };
}

/** `0123`, `1e3`, `.inf`, `1.10`, or more digits than a double has. */
function isAltered({ value, source }: Scalar): boolean {
  return typeof value === 'number' && String(value) !== source;
}
