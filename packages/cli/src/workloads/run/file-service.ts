// Reads a service's name from `lockstep.yaml`. Nothing else in the file affects a run: whoever can change a repository
// must not choose the paths, templates or files of a command that has another person's access.
import { isDeepStrictEqual } from 'node:util';
import type { Requester } from '@lockstep/agent/workload/options';
import { shell, words } from '@lockstep/contract/command-line';
import { getServicePath, namePattern } from '@lockstep/service/names';
import { definitionKeys } from '@lockstep/service/parse-definition';
import {
  type DeclaredService,
  listServiceTemplates,
  parseDeclaredService,
  replaceDefaults,
} from '../../config/cluster-file/services/declared-service.ts';
import {
  defaultEnvironment,
  replaceEnvironmentVariable,
} from '../../config/cluster-file/services/expand-environment.ts';
import { parseStrictYaml, readClusterFileText } from '../../config/cluster-file/strict-yaml.ts';
import { CliError, createLocalError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';

export interface FileService {
  /** The name in the selected environment. */
  readonly name: string;
  readonly path: string;
  /** Returns a warning if the cluster does not have the file's definition. */
  readonly compare: (client: Requester, signal: AbortSignal) => Promise<string | undefined>;
}

/**
 * Returns undefined if no service of the file has `$ENV` in its name. A service with a fixed name is never selected,
 * because it may be that of production.
 *
 * @param choice - The service's name, with or without its team and environment.
 * @throws {CliError} If the file is not YAML, or the choice does not select one service.
 */
export function readFileService(
  path: string,
  environment: string = defaultEnvironment,
  choice?: string,
): FileService | undefined {
  const file = parseStrictYaml(path, readClusterFileText(path));
  const services = listServiceTemplates(file).map((entry) => {
    const name = replaceEnvironmentVariable(entry.name, environment);
    return { entry, name, shortName: name.split('-').slice(2).join('-') || name };
  });
  if (services.length === 0) return undefined;
  const [chosen, ...others] = services.filter(
    ({ name, shortName }) => choice === undefined || choice === name || choice === shortName,
  );
  if (chosen === undefined || others.length > 0) {
    const isAmbiguous = new Set(services.map(({ shortName }) => shortName)).size < services.length;
    const options = services.map(({ name, shortName }) =>
      formatPrintable(shell`--env ${environment} --service ${isAmbiguous ? name : shortName}`),
    );
    throw createLocalError(
      chosen === undefined ? formatPrintable(`${path} has no service "${choice}"`) : `${path} has several services`,
      ['Choose one with these options:', ...options].join('\n  '),
    );
  }
  const { entry, name } = chosen;
  if (!namePattern.test(name))
    throw createLocalError(formatPrintable(`${entry.place}: "${name}" is not the name of a service`));
  const apply = shell`lockstep apply ${words`--env ${environment}`}`;
  const compare: FileService['compare'] = async (client, signal) => {
    const outcome = await client.request('read', getServicePath(name), {}, { signal });
    // The delivery's own read reports any other failure.
    if (outcome.kind !== 'applied')
      return outcome.kind === 'refused' && outcome.code === 'not-found'
        ? `${name} does not exist yet; if ${environment} is an environment of the team, run: ${apply}`
        : undefined;
    let declared: DeclaredService;
    try {
      // A CI job cannot read its team's record, which has the defaults.
      declared = replaceDefaults(parseDeclaredService(file, entry, environment), outcome.data);
    } catch (error) {
      if (error instanceof CliError) return `running the applied definition, because ${error.message}`;
      throw error;
    }
    const keys = definitionKeys.filter((key) => !isDeepStrictEqual(declared.data[key], outcome.data[key]));
    if (keys.length === 0) return undefined;
    return `running the applied definition, which differs from ${path} in ${keys.join(', ')}; to apply the file, run: ${apply}`;
  };
  return { name, path, compare };
}
