// Reads the fields of a secret from a YAML document. Load it on first use, because the parser is large.
import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import { parseStrictYaml, requireWordsAsWritten } from '../../config/cluster-file/strict-yaml.ts';
import { createLocalError } from '../../program/failure.ts';

/** Maximum tokens of a secret in YAML. The largest secret that a node accepts has about half as many. */
const secretYamlTokensMax = 200_000;

/** @throws {CliError} If the text is not a mapping with a field, or has a value that YAML would change. */
export function parseYamlSecret(text: string, file: string): JsonObject {
  const yaml = parseStrictYaml(file, text, secretYamlTokensMax);
  requireWordsAsWritten(yaml, yaml.document.contents);
  const fields: unknown = yaml.document.toJS();
  if (!isJsonObject(fields)) throw createLocalError(`${file} must hold a YAML mapping, with lines such as NAME: value`);
  return fields;
}
