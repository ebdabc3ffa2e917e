import { type ParsedService, parseDefinition } from '@lockstep/service/parse-definition';
import { getServiceDefaults } from '@lockstep/service/service-defaults';
import type { StateReader } from '../runtime-interfaces.ts';
import type { Scope } from '../scope.ts';
import { findEnvironmentOfService } from './find-team.ts';

/**
 * Parses a definition as a client has written it. A service of an environment may omit `owner` and `runs_on`.
 *
 * @throws {ServiceError}
 */
export function parseWrittenDefinition(
  runtime: Pick<StateReader, 'state'>,
  scope: Scope,
  name: string,
  fields: { readonly [key: string]: unknown },
): ParsedService {
  const found = findEnvironmentOfService(runtime, scope, name);
  if (found === undefined) return parseDefinition(name, fields);
  const { placesJson } = found.environment;
  const defaults = getServiceDefaults(name, found.group, placesJson === '' ? undefined : JSON.parse(placesJson));
  return parseDefinition(name, {
    ...fields,
    owner: fields['owner'] ?? defaults['owner'],
    runs_on: fields['runs_on'] ?? defaults['runs_on'],
  });
}
