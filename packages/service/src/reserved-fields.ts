// Finds the fields of a secret that would set reserved variables in a service, and so keep the service from starting.
import type { JsonObject } from '@lockstep/contract/json';
import type { ServiceDefinition } from '@lockstep/reports/service-reports';
import { findReservation, type Reservation } from './delivery/reserved-variables.ts';
import { toVariableName } from './delivery/variables.ts';
import { reservationChecksMax } from './limits.ts';

export interface ReservedField {
  readonly field: string;
  readonly variable: string;
  readonly reservation: Reservation;
}

export type ReservedFieldFinder = (
  /** The secret, and the prefixes with which it becomes variables. `env_from` has the empty one. */
  requirement: { readonly path: string; readonly prefixes: readonly string[] },
  definition: Pick<ServiceDefinition, 'env' | 'files'>,
) => readonly ReservedField[];

/**
 * Returns a function that lists the reserved fields for a service. It examines each prefix once, for all services.
 *
 * @param fields - A value that is not a string counts as unknown.
 */
export function createReservedFieldFinder(fields: JsonObject): ReservedFieldFinder {
  const entries = Object.entries(fields).filter(([, value]) => value !== null);
  const byPrefix = new Map<string | undefined, readonly ReservedField[]>();
  const listForPrefix = (prefix: string | undefined): readonly ReservedField[] => {
    const known = byPrefix.get(prefix);
    if (known !== undefined || byPrefix.size * entries.length >= reservationChecksMax) return known ?? [];
    const found = entries.flatMap(([field, json]) => {
      const name = toVariableName(field, prefix);
      const value = typeof json === 'string' ? json : undefined;
      const reservation = findReservation({ name, value });
      return reservation === undefined ? [] : { field, variable: name, reservation };
    });
    byPrefix.set(prefix, found);
    return found;
  };

  return ({ path, prefixes }, { env = {}, files = {} }) => {
    const isNamedInEnv = ({ variable }: ReservedField): boolean => {
      const entry = Object.hasOwn(env, variable) ? env[variable] : undefined;
      return entry !== undefined && (typeof entry !== 'string' || entry.includes('#'));
    };
    const filePrefixes = Object.values(files)
      .filter((file) => file['from'] === path && file['format'] === 'env')
      .map((file) => (typeof file['prefix'] === 'string' ? file['prefix'] : ''));
    // An entry of `env` overrides `env_from`. It does not override a prefix, which also has a file of its own.
    const unprefixed = prefixes.includes('') ? listForPrefix(undefined).filter((one) => !isNamedInEnv(one)) : [];
    const prefixed = [...prefixes.filter((prefix) => prefix !== ''), ...filePrefixes].flatMap(listForPrefix);
    return [...unprefixed, ...prefixed];
  };
}

/**
 * Returns a function that lists the given fields without the reserved ones. A service cannot start with a reserved
 * field, so it never requires one.
 *
 * @param values - The values that the fields had, as far as they are known. An unknown value counts as a path,
 * which is harmless for no reserved name.
 */
export function createReservedFieldFilter(
  fields: readonly string[],
  values: JsonObject = {},
): (...service: Parameters<ReservedFieldFinder>) => readonly string[] {
  const findReserved = createReservedFieldFinder(
    Object.fromEntries(fields.map((field) => [field, values[field] ?? '/'])),
  );
  return (requirement, definition) => {
    const reserved = new Set(findReserved(requirement, definition).map(({ field }) => field));
    return reserved.size === 0 ? fields : fields.filter((field) => !reserved.has(field));
  };
}
