import { rethrowWithMessagePrefix } from '@lockstep/client/rotation/responses';
import { ConfigError } from '@lockstep/service/delivery/setting';
import { parseVariables, readDefinition } from '../service/read-definition.ts';
import { MappingError } from './mappings.ts';
import type { Mapping } from '@lockstep/service/delivery/file-spec';
import type { ReadMappings } from './run-sources.ts';

export interface ServiceMappingsOptions {
  /** The user's own mappings. Each replaces the service's of the same name or prefix. */
  readonly overrides: readonly Mapping[];
  /** Whether an agent writes the service's files on this machine. */
  readonly hasAgent: boolean;
  /** Whether the command gets a token, so that it is useful without variables. */
  readonly keepsToken: boolean;
  /** Whether the other variables reach the program in another way, such as the agent's `env` file. */
  readonly hasOnlyRelays?: boolean;
  readonly log: (message: string) => void;
}

/** Returns a function that reads the mappings from the current definition of a service. */
export function createServiceMappingsReader(service: string, options: ServiceMappingsOptions): ReadMappings {
  const { overrides, hasAgent, log } = options;
  let hasNotedFiles = hasAgent;
  const isOverridden = ({ name }: Mapping): boolean =>
    name !== undefined && overrides.some((other) => other.name === name);
  return async (client, signal) => {
    const definition = await readDefinition(client, service, signal).catch((error: unknown) =>
      rethrowWithMessagePrefix(`read the service "${service}"`, error),
    );
    try {
      const { mappings, fileCount } = parseVariables(definition);
      if (options.hasOnlyRelays === true) return mappings.filter(({ kind }) => kind === 'relay');
      if (fileCount > 0 && !hasNotedFiles)
        log(`the service "${service}" has files, which run does not deliver; use the agent or a pod's volume for them`);
      hasNotedFiles ||= fileCount > 0;
      const all = [...mappings.filter((mapping) => !isOverridden(mapping)), ...overrides];
      if (all.length === 0 && !options.keepsToken) throw new MappingError('its definition has no env');
      return all;
    } catch (cause) {
      if (!(cause instanceof ConfigError || cause instanceof MappingError)) throw cause;
      throw new MappingError(`cannot run the service "${service}": ${cause.message}`, { cause });
    }
  };
}
