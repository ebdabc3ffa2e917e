import { isUtf8 } from 'node:buffer';
import type { JsonObject } from '@lockstep/client/client';
import { isReservedVariable } from '@lockstep/service/delivery/reserved-variables';
import { FormatError, toVariables, toVariableValue, type Variable } from '../format/variables.ts';
import { variableBytesMax } from './limits.ts';
import { MappingError } from './mappings.ts';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import { listPaths, listSuppliers } from '@lockstep/service/delivery/variables';
import { TemplateError } from '@lockstep/service/delivery/template-error';
import { Budget, renderTemplate } from '../templates/render-template.ts';

type SecretMapping = Extract<Mapping, { readonly path: string }>;
type MappedField = Variable & { readonly path: string };
type GetFields = (path: string) => JsonObject;

/**
 * Computes the variables of all mappings. The mapping of one variable takes precedence over those of whole secrets, and
 * each later mapping over an entry of a service's `env_from`.
 *
 * @throws {MappingError} If a field or a required variable is missing, if a value cannot be a variable, or if a whole
 * secret would set a reserved variable or one that another secret sets.
 */
export function buildVariables(mappings: readonly Mapping[], getFields: GetFields): ReadonlyMap<string, string> {
  const variables = mapFields(mappings, getFields);
  const budget = new Budget();
  for (const mapping of mappings) {
    if (mapping.kind === 'value') variables.set(mapping.name, mapping.value);
    if (mapping.kind === 'template') variables.set(mapping.name, renderVariable(mapping, getFields, budget));
  }
  for (const { origin, name } of mappings.filter((mapping) => mapping.kind === 'required')) {
    if (variables.get(name)) continue;
    const paths = listPaths(listSuppliers(mappings, name)).join(' or ') || 'the definition';
    throw new MappingError(`${origin}: ${name} is missing or empty; set it in ${paths}`);
  }
  return variables;
}

function renderVariable(
  { origin, name, paths, format }: Extract<Mapping, { readonly kind: 'template' }>,
  getFields: GetFields,
  budget: Budget,
): string {
  try {
    const bytes = renderTemplate(format, paths.map(getFields), budget);
    if (isUtf8(bytes) && !bytes.includes(0) && name.length + bytes.length < variableBytesMax) return bytes.toString();
  } catch (error) {
    throw error instanceof TemplateError ? new MappingError(`${origin}: ${error.message}`) : error;
  }
  throw new MappingError(`${origin}: a variable holds at most 128 KiB of UTF-8 without NUL; deliver it as a file`);
}

function mapFields(mappings: readonly Mapping[], getFields: GetFields): Map<string, string> {
  const explicitNames = new Set(
    mappings.flatMap(({ kind, name }) => (kind === 'secret' || kind === 'required' ? [] : name)),
  );
  const defaults = new Map<string, MappedField>();
  const chosen = new Map<string, MappedField>();
  for (const mapping of mappings.filter((one) => 'path' in one)) {
    const { origin, path, kind } = mapping;
    const isDefault = kind === 'secret' && mapping.isFromService === true && mapping.name === undefined;
    for (const variable of listVariables(mapping, getFields(path))) {
      const { name, field, value } = variable;
      if (kind === 'secret' && explicitNames.has(name)) continue;
      const subject = `${origin}: the field ${JSON.stringify(field)} of ${path}`;
      const choice = `${name}=${path}#${field}`;
      const other = chosen.get(name)?.path ?? path;
      if (kind === 'secret' && isReservedVariable(name))
        throw new MappingError(
          `${subject} would set ${name}, which is reserved; ${mapping.isFromService ? 'change the prefix or rename the field' : `if you intend that, add --env ${choice}`}`,
        );
      if (other !== path || (chosen.get(name)?.field ?? field) !== field)
        throw new MappingError(
          `${subject} would set ${name}, as ${other} does; choose one, for example with ${choice}`,
        );
      if (Buffer.byteLength(`${name}=${value}`) > variableBytesMax)
        throw new MappingError(`${subject} exceeds the 128 KiB that a variable can hold; deliver it as a file`);
      (isDefault ? defaults : chosen).set(name, { ...variable, path });
    }
  }
  return new Map([...defaults, ...chosen].map(([name, { value }]) => [name, value]));
}

function listVariables(mapping: SecretMapping, fields: JsonObject): readonly Variable[] {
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
