import { isUtf8 } from 'node:buffer';
import type { JsonObject } from '@lockstep/client/client';
import {
  describeReserved,
  findFileReservation,
  findReservation,
  type Reservation,
} from '@lockstep/service/delivery/reserved-variables';
import { formatEnvFile } from '@lockstep/service/env-file/format';
import { FormatError } from '@lockstep/service/env-file/format-error';
import { toVariables, toVariableValue, type Variable } from '../format/variables.ts';
import { type RelayAddress, revealAddressFields, revealUrl } from '../relay/address.ts';
import type { Environment } from './inheritance.ts';
import { MappingError } from './mappings.ts';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import { listPaths, listSuppliers } from '@lockstep/service/delivery/variables';
import { TemplateError } from '@lockstep/service/delivery/template-error';
import { Budget, renderTemplate } from '../templates/render-template.ts';

/** Maximum size of `NAME=value`. Linux refuses to start a program with a longer variable (MAX_ARG_STRLEN). */
const variableBytesMax = 128 * 1_024 - 1;

type GetFields = (path: string) => JsonObject;

/** The choices of the user of `lockstep run` or `lockstep relay`. An agent has none. */
export interface VariableOptions {
  /** Reports whether the user lets a secret set a reserved variable. */
  readonly hasConsent?: (name: string, path: string) => boolean;
  /**
   * The API path of the service, if the command runs with the user's own credentials. The definition then cannot
   * consent for her, and her consent to a constant or a template names this path. The key is required, because
   * undefined lets a definition consent.
   */
  readonly untrustedDefinition: string | undefined;
  /** Inherited variables that no mapping replaces. */
  readonly preserved?: Environment | undefined;
  /** Windows ignores the case of names. */
  readonly isWindows?: boolean;
  /** Returns the address of a role's relay. Without one, the mappings of that relay set nothing. */
  readonly getRelayAddress?: (rolePath: string) => RelayAddress | undefined;
}

/** A file inherits no variables. */
export type EnvFileVariableOptions = VariableOptions & { readonly preserved?: never };

/** A value that a mapping gives to a variable. */
export interface Assignment {
  readonly name: string;
  readonly value: string;
  readonly mapping: Mapping;
  /** Undefined for a template or a literal. */
  readonly source: { readonly path: string; readonly field: string } | undefined;
}

/** A variable that at least one mapping sets. */
export interface ResolvedVariable extends Assignment {
  /** What the variable would be without this assignment. */
  readonly overridden: ResolvedVariable | undefined;
  /** The inherited value, if the command keeps it instead of `value`. */
  readonly preservedValue: string | undefined;
}

/** Returns the values of {@link resolveVariables}, without those of preserved variables. */
export function buildVariables(
  mappings: readonly Mapping[],
  getFields: GetFields,
  options: VariableOptions,
): ReadonlyMap<string, string> {
  const variables = resolveVariables(mappings, getFields, options);
  const replacing = variables.filter(({ preservedValue }) => preservedValue === undefined);
  return new Map(replacing.map(({ name, value }) => [name, value]));
}

/**
 * Returns the variables as an env file for systemd or a shell, which start services.
 * Throws like {@link resolveVariables}, and for a shell's own variables.
 */
export function buildEnvFile(
  mappings: readonly Mapping[],
  getFields: GetFields,
  options: EnvFileVariableOptions,
): string {
  const variables = resolveWith(findFileReservation, mappings, getFields, options);
  // Each reserved variable that is left has a consent.
  return formatEnvFile(variables, { hasConsent: () => true, reader: 'shell' });
}

/**
 * Computes the variables of all mappings. The mapping of one variable overrides those of whole secrets, and otherwise
 * a later mapping overrides an earlier one.
 *
 * @throws {ReservedVariablesError} If a mapping would set a reserved variable without consent.
 * @throws {MappingError} If a field or a required variable is missing, or if a value cannot be a variable.
 */
export function resolveVariables(
  mappings: readonly Mapping[],
  getFields: GetFields,
  options: VariableOptions,
): readonly ResolvedVariable[] {
  return resolveWith(findReservation, mappings, getFields, options);
}

function resolveWith(
  classify: typeof findReservation,
  mappings: readonly Mapping[],
  getFields: GetFields,
  options: VariableOptions,
): readonly ResolvedVariable[] {
  const toKey = (name: string): string => (options.isWindows === true ? name.toUpperCase() : name);
  const preserved = new Map(Object.entries(options.preserved ?? {}).map(([name, value]) => [toKey(name), value]));
  const named = mappings.filter(({ kind }) => kind !== 'secret');
  const whole = mappings.filter(({ kind }) => kind === 'secret');
  const budget = new Budget();
  const variables = new Map<string, ResolvedVariable>();
  const assignments = [...whole, ...named].flatMap((mapping) => listAssignments(mapping, getFields, budget, options));
  for (const assignment of assignments) {
    const key = toKey(assignment.name);
    variables.set(key, { ...assignment, overridden: variables.get(key), preservedValue: preserved.get(key) });
  }

  const replacing = [...variables.values()].filter(({ preservedValue }) => preservedValue === undefined);
  requireConsent(classify, replacing, options);
  for (const variable of replacing) {
    requireOrderedSources(variable);
    requireValidSize(variable);
  }

  for (const { origin, name } of mappings.filter((mapping) => mapping.kind === 'required')) {
    if (preserved.get(toKey(name)) ?? variables.get(toKey(name))?.value) continue;
    const paths = listPaths(listSuppliers(mappings, name)).join(' or ') || 'the definition';
    throw new MappingError(`${origin}: ${name} is missing or empty; set it in ${paths}`);
  }
  return [...variables.values()];
}

interface RefusedAssignment extends Assignment {
  readonly reservation: Reservation;
  /** The path that the user's consent would name. */
  readonly path: string | undefined;
}

/** Mappings would set reserved variables without consent. The message has a line for each such mapping. */
export class ReservedVariablesError extends MappingError {
  /** The variables to which the user of `lockstep run` can consent. */
  readonly variables: readonly { readonly name: string; readonly path: string }[];

  constructor(refused: readonly RefusedAssignment[]) {
    const byMapping = Map.groupBy(refused, ({ mapping }) => mapping);
    super([...byMapping].map(([mapping, assignments]) => describeRefusal(mapping, assignments)).join('\n'));
    this.variables = refused.flatMap(({ name, path }) => (path === undefined ? [] : { name, path }));
  }
}

function requireConsent(
  classify: typeof findReservation,
  assignments: readonly Assignment[],
  options: VariableOptions,
): void {
  const { hasConsent, untrustedDefinition, isWindows } = options;
  const refused = assignments.flatMap((assignment) => {
    const { name, mapping, source } = assignment;
    const reservation = classify(assignment, isWindows);
    if (reservation === undefined || isConsent(mapping, reservation, options)) return [];
    const path = source?.path ?? untrustedDefinition;
    return path !== undefined && hasConsent?.(name, path) === true ? [] : { ...assignment, reservation, path };
  });
  if (refused.length > 0) throw new ReservedVariablesError(refused);
}

/** A mapping that names a variable is its author's consent, except in a file, which may be from an untrusted source. */
function isConsent({ kind, declaredIn }: Mapping, reservation: Reservation, options: VariableOptions): boolean {
  if (kind === 'secret') return false;
  if (declaredIn !== 'service') return declaredIn === 'option';
  return reservation === 'runtime' && options.untrustedDefinition === undefined;
}

function describeRefusal(mapping: Mapping, refused: readonly RefusedAssignment[]): string {
  const subject = 'path' in mapping ? mapping.path : 'the definition';
  const problem = `${mapping.origin}: ${subject} would set ${describeReserved(refused.map(({ name }) => name))}`;
  if (mapping.declaredIn !== 'service') return problem;
  const allowable = refused.find(({ reservation }) => reservation === 'runtime');
  if (mapping.kind !== 'secret') return allowable ? problem : `${problem}; give it a plain word as its value`;
  if (mapping.name !== undefined) return `${problem}; remove the field, or change the prefix`;
  if (allowable?.source === undefined) return `${problem}; remove the field`;
  const { name, source } = allowable;
  return `${problem}; remove the field, or name it in the service's env, as in ${name}: ${source.path}#${source.field}`;
}

/** The entries of a service's `env` have no order, so one prefix cannot override another. */
function requireOrderedSources({ name, mapping, source, overridden }: ResolvedVariable): void {
  const hasServicePrefix = (one: Mapping): boolean =>
    one.kind === 'secret' && one.declaredIn === 'service' && one.name !== undefined;
  if (source === undefined || overridden === undefined) return;
  if (!hasServicePrefix(mapping) || !hasServicePrefix(overridden.mapping)) return;
  throw new MappingError(
    `${mapping.origin}: the field ${JSON.stringify(source.field)} of ${source.path} would set ${name}, as ${overridden.mapping.origin} does; ` +
      `choose one, for example with ${name}: ${source.path}#${source.field}`,
  );
}

function requireValidSize({ name, value, mapping, source }: Assignment): void {
  if (Buffer.byteLength(`${name}=${value}`) <= variableBytesMax) return;
  const subject = source === undefined ? name : `the field ${JSON.stringify(source.field)} of ${source.path}`;
  throw new MappingError(
    `${mapping.origin}: ${subject} exceeds the 128 KiB that a variable can hold; deliver it as a file`,
  );
}

function listAssignments(
  mapping: Mapping,
  getFields: GetFields,
  budget: Budget,
  { getRelayAddress }: VariableOptions,
): readonly Assignment[] {
  switch (mapping.kind) {
    case 'secret':
    case 'field':
      return listVariables(mapping, getFields(mapping.path)).map(({ name, value, field }) => {
        return { name, value, mapping, source: { path: mapping.path, field } };
      });
    case 'template':
      return [{ name: mapping.name, value: renderVariable(mapping, getFields, budget), mapping, source: undefined }];
    case 'value':
      return [{ name: mapping.name, value: mapping.value, mapping, source: undefined }];
    case 'relay': {
      const address = getRelayAddress?.(mapping.rolePath);
      if (address === undefined) return [];
      return [{ name: mapping.name, value: renderRelayVariable(mapping, address, budget), mapping, source: undefined }];
    }
    case 'required':
      return [];
    default:
      return mapping satisfies never;
  }
}

function listVariables(mapping: Extract<Mapping, { readonly path: string }>, fields: JsonObject): readonly Variable[] {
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

function renderRelayVariable(
  { format, rolePath, ...mapping }: Extract<Mapping, { readonly kind: 'relay' }>,
  address: RelayAddress,
  budget: Budget,
): string {
  if (format === undefined) return revealUrl(address);
  const template = { ...mapping, kind: 'template', paths: [rolePath], format } as const;
  return renderVariable(template, () => revealAddressFields(address), budget);
}
