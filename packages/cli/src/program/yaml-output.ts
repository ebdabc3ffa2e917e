import { parseExactJson } from '@lockstep/contract/json';
import { clusterFileYamlOptions } from '@lockstep/reports/cluster-file';
import { stringify } from 'yaml';

/**
 * Returns a function that converts a command's JSON output to YAML. Each call that passes a JSON object or array prints
 * one document. Other text, such as a PEM file, is printed unchanged.
 */
export function createYamlPrinter(print: (text: string) => void): (text: string) => void {
  let separator = '';
  return (text) => {
    const value = parseCollection(text);
    if (value === undefined) return print(text);
    print(`${separator}${stringify(value, clusterFileYamlOptions)}`);
    separator = '---\n';
  };
}

function parseCollection(text: string): unknown {
  try {
    return /^[[{]/.test(text) ? parseExactJson(text) : undefined;
  } catch {
    // The text is not JSON.
    return undefined;
  }
}
