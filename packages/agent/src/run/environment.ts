import type { JsonObject } from '@lockstep/client/client';
import { isReservedVariable } from '@lockstep/service/delivery/reserved-variables';
import { FormatError, toVariables, toVariableValue, type Variable } from '../format/variables.ts';
import { variableBytesMax } from './limits.ts';
import { MappingError } from './mappings.ts';
import type { Mapping } from '@lockstep/service/delivery/file-spec';

/**
 * Computes the variables of all mappings. The mapping of one field takes precedence over those of whole secrets.
 *
 * @throws {MappingError} If a field is missing or cannot be a variable, or if a whole secret would set a reserved
 * variable or one that another secret sets.
 */
export function buildVariables(
  mappings: readonly Mapping[],
  getFields: (path: string) => JsonObject,
): ReadonlyMap<string, string> {
  const explicitNames = new Set(mappings.filter(({ kind }) => kind === 'field').map(({ name }) => name));
  const variables = new Map<string, Variable & Pick<Mapping, 'path'>>();
  for (const mapping of mappings) {
    const { origin, path, kind } = mapping;
    for (const variable of listVariables(mapping, getFields(path))) {
      const { name, field, value } = variable;
      if (kind === 'secret' && explicitNames.has(name)) continue;
      const subject = `${origin}: the field ${JSON.stringify(field)} of ${path}`;
      const choice = `${name}=${path}#${field}`;
      const other = variables.get(name)?.path ?? path;
      if (kind === 'secret' && isReservedVariable(name))
        throw new MappingError(
          `${subject} would set ${name}, which is reserved; ${mapping.isFromService ? 'change the prefix or rename the field' : `if you intend that, add -env ${choice}`}`,
        );
      if (other !== path || (variables.get(name)?.field ?? field) !== field)
        throw new MappingError(
          `${subject} would set ${name}, as ${other} does; choose one, for example with ${choice}`,
        );
      if (Buffer.byteLength(`${name}=${value}`) > variableBytesMax)
        throw new MappingError(`${subject} exceeds the 128 KiB that a variable can hold; deliver it as a file`);
      variables.set(name, { ...variable, path });
    }
  }
  return new Map([...variables].map(([name, { value }]) => [name, value]));
}

function listVariables(mapping: Mapping, fields: JsonObject): readonly Variable[] {
  const { origin, path } = mapping;
  try {
    if (mapping.kind === 'secret') return toVariables(fields, mapping.name);
    const { name, field } = mapping;
    const json = Object.hasOwn(fields, field) ? (fields[field] ?? null) : null;
    if (json !== null) return [{ name, field, value: toVariableValue(field, json) }];
    const present = Object.keys(fields).filter((key) => fields[key] !== null);
    throw new FormatError(
      `the field ${JSON.stringify(field)} is missing or null; the secret has ${JSON.stringify(present)}`,
    );
  } catch (error) {
    throw error instanceof FormatError ? new MappingError(`${origin}: ${path}: ${error.message}`) : error;
  }
}
