// Converts the `environments` of a team between the API and the record.
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, listField, parseFields, refuseNull, requireKnownFields } from '@lockstep/contract/fields';
import { isJsonObject, type JsonObject } from '@lockstep/contract/json';
import type { EnvironmentSettings, Team } from '@lockstep/reports/team-reports';
import { requireName } from '@lockstep/service/names';
import { parseAllowedPlaces } from '@lockstep/service/places';
import { requireEnvironmentName } from '@lockstep/service/team-names';
import type { TeamEnvironment, TeamRecord } from '../../../apply/services/facts.generated.ts';
import { ownerLimitFields, parseOwnerLimits, placesField } from '../../../request/services/owner-fields.ts';

/** Maximum environments of a team. One transaction writes the objects of all, and a lead has all their policies. */
const environmentsPerTeamMax = 16;
/** Maximum adopted services of an environment. Each adds four rules to the team's policies. */
const adoptedServicesMax = 64;

export const defaultEnvironments: JsonObject = { dev: { open: true }, staging: { open: true }, production: {} };

const environmentFields = {
  open: refuseNull(booleanField({ description: 'Whether every member may use the environment', default: false })),
  runs_on: refuseNull(placesField),
  ...ownerLimitFields,
  services: refuseNull(
    listField({
      description: 'Services of other names that belong to the environment',
      default: [],
      max: adoptedServicesMax,
    }),
  ),
};

/** @throws {LockstepError} `invalid-input`, naming the environment and its key. */
export function parseEnvironments(given: { readonly [name: string]: unknown }): readonly TeamEnvironment[] {
  const entries = Object.entries(given);
  if (entries.length === 0 || entries.length > environmentsPerTeamMax)
    throw fieldError('environments', `must have between 1 and ${environmentsPerTeamMax} entries`);
  return entries.map(([name, value]) => {
    requireEnvironmentName('environments', name);
    // YAML reads a key without a value as null.
    const settings = value ?? {};
    if (!isJsonObject(settings))
      throw fieldError('environments', `must map "${name}" to its settings, such as {"open": true}`);
    try {
      return parseEnvironment(name, settings);
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error;
      throw new LockstepError(error.code, `environment "${name}": ${error.message}`, { field: 'environments' });
    }
  });
}

function parseEnvironment(name: string, settings: JsonObject): TeamEnvironment {
  const { values, unknown } = parseFields(environmentFields, settings);
  requireKnownFields(environmentFields, unknown);
  return {
    name,
    isOpen: values.open,
    placesJson: settings['runs_on'] === undefined ? '' : JSON.stringify(parseAllowedPlaces(values.runs_on ?? [])),
    ...parseOwnerLimits(values),
    adoptedServices: [...new Set(values.services.map((service) => requireName('services', service)))].sort(),
  };
}

export function formatTeam({ name, version, environments }: TeamRecord): Team {
  return {
    name,
    version,
    environments: Object.fromEntries(environments.map((one) => [one.name, formatEnvironment(one)])),
  };
}

function formatEnvironment(environment: TeamEnvironment): EnvironmentSettings {
  const { isOpen, placesJson, policies, tokenBoundCidrs, tokenMaxTtlSeconds, adoptedServices } = environment;
  return {
    ...(isOpen && { open: true }),
    ...(placesJson !== '' && { runs_on: JSON.parse(placesJson) }),
    ...(policies.length > 0 && { policies }),
    ...(tokenBoundCidrs.length > 0 && { token_bound_cidrs: tokenBoundCidrs }),
    ...(tokenMaxTtlSeconds > 0 && { token_max_ttl: tokenMaxTtlSeconds }),
    ...(adoptedServices.length > 0 && { services: adoptedServices }),
  };
}
