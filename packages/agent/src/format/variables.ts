import type { Json, JsonObject } from '@lockstep/client/client';
import { toVariableName } from '@lockstep/service/delivery/variables';
import { FormatError } from '@lockstep/service/env-file/format-error';

/** Maximum length of a prefix of variables. It is repeated for each of a secret's 10,000 fields. */
const variablePrefixLengthMax = 128;

export interface Variable {
  readonly name: string;
  readonly value: string;
  /** The field that supplied the value. */
  readonly field: string;
}

/**
 * Converts the fields of a secret to variables. A field that is `null` is left out.
 *
 * @param prefix - See {@link toVariableName}.
 * @throws {FormatError} If the prefix is too long, two fields get the same name, or a value contains a NUL character.
 */
export function toVariables(fields: JsonObject, prefix?: string): readonly Variable[] {
  if (prefix !== undefined && prefix.length > variablePrefixLengthMax)
    throw new FormatError(`the prefix must have at most ${variablePrefixLengthMax} characters`);
  const variables = new Map<string, Variable>();
  for (const [field, json] of Object.entries(fields)) {
    if (json === null || json === undefined) continue;
    const name = toVariableName(field, prefix);
    const other = variables.get(name)?.field;
    if (other !== undefined)
      throw new FormatError(`the fields ${JSON.stringify(other)} and ${JSON.stringify(field)} both become ${name}`);
    variables.set(name, { name, field, value: toVariableValue(field, json) });
  }
  return [...variables.values()];
}

/**
 * Returns a string unchanged, and any other value as JSON.
 *
 * @throws {FormatError} If the value contains a NUL character.
 */
export function toVariableValue(field: string, json: Json): string {
  if (typeof json !== 'string') return JSON.stringify(json);
  if (!json.includes('\0')) return json;
  throw new FormatError(
    `the field ${JSON.stringify(field)} contains a NUL character, which a variable cannot hold; store it in base64`,
  );
}
