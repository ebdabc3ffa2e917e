import { isRawNumber, parseExactJson } from '@lockstep/contract/json';
import { type ScalarTag, stringify } from 'yaml';

/**
 * Returns a function that converts a command's JSON output to YAML. Each call that passes a JSON object or array prints
 * one document. Other text, such as a PEM file, is printed unchanged.
 */
export function createYamlPrinter(print: (text: string) => void): (text: string) => void {
  let separator = '';
  return (text) => {
    const value = parseCollection(text);
    if (value === undefined) return print(text);
    // Many parsers follow YAML 1.1, where an unquoted `no` or `012` is not a string.
    const options = { compat: 'yaml-1.1', customTags: [rawNumberTag], lineWidth: 0 };
    print(`${separator}${stringify(value, options)}`);
    separator = '---\n';
  };
}

/** Writes a number as the server wrote it, even if a double cannot hold it. */
const rawNumberTag: ScalarTag = {
  tag: 'tag:yaml.org,2002:float',
  default: true,
  identify: isRawNumber,
  resolve: Number,
  stringify: ({ value }) => JSON.stringify(value),
};

function parseCollection(text: string): unknown {
  try {
    return /^[[{]/.test(text) ? parseExactJson(text) : undefined;
  } catch {
    // The text is not JSON.
    return undefined;
  }
}
