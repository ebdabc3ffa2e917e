// Reads the fields of a secret from a JSON or YAML document.
import type { JsonObject } from '@lockstep/client/client';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import { parseStrictYaml, requireWordsAsWritten } from '../../config/cluster-file/strict-yaml.ts';
import { createLocalError } from '../../program/failure.ts';
import type { Terminal } from '../../program/terminal.ts';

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

/**
 * Returns the secret in the saved output of `kv get`. Any other response is returned as it is, because scripts store
 * responses on purpose, such as that with a certificate. A response of a version 1 mount looks like those.
 */
export function extractSecret({ printError }: Terminal, document: JsonObject, source: string): JsonObject {
  const data = getObjectField(document, 'data');
  if (data === undefined || !['request_id', 'lease_id', 'lease_duration'].every((name) => name in document))
    return document;
  const metadata = getObjectField(data, 'metadata') ?? {};
  if (!('version' in metadata && 'created_time' in metadata)) {
    printError(
      `Warning: ${source} is a whole response, and is stored as it is. To get only a secret, use: lockstep kv get --format=json --field=data PATH\n`,
    );
    return document;
  }
  const secret = getObjectField(data, 'data');
  if (secret === undefined) throw createLocalError(`${source} is a whole response for a version that is deleted`);
  printError(`Note: ${source} is a whole response of kv get, so only its secret is stored.\n`);
  return secret;
}
