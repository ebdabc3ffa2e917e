// Converts between a service's definition and the input of its editor.
import { isJsonObject } from '@lockstep/contract/json';
import { mergeEdit } from '@lockstep/service/field-changes';
import { asObject, asStringArray, type JsonObject } from '../../api/fields.ts';
import type { Merged } from '../../forms/use-edit.ts';
import { buildSources, emptyRow, type SourceRow } from './source-rows.tsx';

export interface ServiceInput {
  readonly rows: readonly SourceRow[];
  /** The rest of the definition, as JSON. */
  readonly others: string;
}

export function toServiceInput({ env_from: whole, env, ...others }: JsonObject): ServiceInput {
  const variables = Object.entries(asObject(env));
  const rows = [
    ...asStringArray(whole).map((path) => ({ path, variable: '' })),
    ...variables.flatMap(([variable, path]) => (typeof path === 'string' ? { path, variable } : [])),
  ];
  const computed = variables.filter(([, source]) => typeof source !== 'string');
  const rest = computed.length === 0 ? others : { ...others, env: Object.fromEntries(computed) };
  return { rows: rows.length === 0 ? [emptyRow] : rows, others: JSON.stringify(rest, undefined, 2) };
}

/** Throws if the input expresses no definition. */
export function parseServiceInput({ rows, others }: ServiceInput): JsonObject {
  const rest = parseOthers(others);
  const computed = asObject(rest['env']);
  const { sources, problem } = buildSources([
    ...asStringArray(rest['env_from']).map((path) => ({ path, variable: '' })),
    ...rows,
    ...Object.keys(computed).map((variable) => ({ path: '', variable })),
  ]);
  if (problem !== undefined) throw new Error(problem);
  return { ...rest, ...sources, ...(sources.env && { env: { ...sources.env, ...computed } }) };
}

function parseOthers(text: string): JsonObject {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (cause) {
    throw new Error(`The other settings are not valid JSON: ${String(cause)}`, { cause });
  }
  if (!isJsonObject(value)) throw new Error('The other settings must be a JSON object.');
  return value;
}

/** Merges each variable and each other setting by itself. */
export function mergeServiceInput(base: JsonObject, input: ServiceInput, latest: JsonObject): Merged<ServiceInput> {
  const { env: edited, ...rest } = parseServiceInput(input);
  const { env: baseEnv, ...baseRest } = base;
  const { env: latestEnv, ...latestRest } = latest;
  const variables = mergeEdit(asObject(baseEnv), asObject(edited), asObject(latestEnv));
  const settings = mergeEdit(baseRest, rest, latestRest);
  return {
    input: toServiceInput({ ...settings.fields, env: variables.fields }),
    theirs: [...variables.theirs, ...settings.theirs],
    conflicts: [...variables.conflicts, ...settings.conflicts],
  };
}
