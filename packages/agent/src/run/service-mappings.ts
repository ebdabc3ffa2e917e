import type { JsonObject } from '@lockstep/client/client';
import { rethrowWithMessagePrefix } from '@lockstep/client/rotation/responses';
import { type FileSpec, listRelaySources, type Mapping } from '@lockstep/service/delivery/file-spec';
import {
  buildFolderMapping,
  filesVariable,
  FolderError,
  insertFolderInFile,
  insertFolderInMapping,
  refersToFolder,
} from '@lockstep/service/delivery/files-variable';
import { relaysFileName } from '@lockstep/service/delivery/parse-relay';
import { ConfigError, parseJsonSettings } from '@lockstep/service/delivery/setting';
import { type FileRelay, generatePassword } from '../relay/address.ts';
import { readFileRelays } from '../relay/relays-file.ts';
import { parseVariables, readService } from '../service/read-definition.ts';
import { MappingError } from './mappings.ts';
import type { ReadPlan, RunPlan } from './run-plan.ts';

export interface ServiceMappingsOptions {
  /** The user's own mappings. Each replaces the service's of the same name or prefix. */
  readonly overrides: readonly Mapping[];
  /** The directory in which an agent writes the service's files on this machine, if one does. */
  readonly agentDirectory: string | undefined;
  /** The inherited `LOCKSTEP_FILES`. With `hasOnlyRelays`, it names the files of a CSI driver. */
  readonly inheritedFolder: string | undefined;
  /** Whether the requests have the service's own token. Only that may use the PKI roles derived for the service. */
  readonly isServiceIdentity: boolean;
  /** Whether the command gets a token, so that it is useful without variables. */
  readonly keepsToken: boolean;
  /** Whether the other variables and the files reach the program in another way, such as from an agent. */
  readonly hasOnlyRelays?: boolean;
  readonly log: (message: string) => void;
}

/** Returns a function that reads what to deliver from the current definition of a service. */
export function createServiceMappingsReader(service: string, options: ServiceMappingsOptions): ReadPlan {
  const { overrides, agentDirectory, log } = options;
  const password = generatePassword();
  const notedFiles = new Set<string>();
  const isOverridden = ({ name }: Mapping): boolean =>
    name !== undefined && overrides.some((other) => other.name === name);
  const omitSvidFiles = (files: readonly FileSpec[]): readonly FileSpec[] => {
    const omitted = files.filter(({ sources }) => sources.some(({ kind }) => kind === 'svid'));
    for (const { name } of omitted.filter((file) => !notedFiles.has(file.name))) {
      log(`the file ${name} is not delivered, because only an agent or a pod's volume has the service's SVID`);
      notedFiles.add(name);
    }
    return files.filter((file) => !omitted.includes(file));
  };
  return async (client, signal, openFolder) => {
    const { definition, namedFiles } = await readService(client, service, signal).catch((error: unknown) =>
      rethrowWithMessagePrefix(`read the service "${service}"`, error),
    );
    try {
      const { mappings, files } = parseVariables(definition);
      if (options.hasOnlyRelays === true) return planOnlyRelays(mappings, files, options);
      const own = mappings.filter((mapping) => !isOverridden(mapping));
      if (own.length + overrides.length + files.length === 0 && !options.keepsToken)
        throw new MappingError('its definition has no env and no files');
      const needsFolder = files.length > 0 || refersToFolder(JSON.stringify(own));
      const folder = needsFolder ? (agentDirectory ?? (await openFolder())) : undefined;
      const all = [
        ...own.map((mapping) => insertFolderInMapping(mapping, folder)),
        ...overrides,
        ...(folder === undefined ? [] : [buildFolderMapping(folder)]),
      ];
      if (agentDirectory !== undefined)
        return { mappings: all, files: [], fileRelays: readWrittenRelays(agentDirectory, files), folder };
      const written = omitSvidFiles(files)
        .map((file) => (options.isServiceIdentity ? file : useNamedRoles(file, namedFiles)))
        .map((file) => insertFolderInFile(file, folder));
      const fileRelays = listRelaySources(written).map(({ rolePath, port }) => ({ rolePath, port, password }));
      return { mappings: all, files: written, fileRelays, folder };
    } catch (cause) {
      if (!(cause instanceof ConfigError || cause instanceof MappingError || cause instanceof FolderError)) throw cause;
      throw new MappingError(`cannot run the service "${service}": ${cause.message}`, { cause });
    }
  };
}

function planOnlyRelays(
  mappings: readonly Mapping[],
  files: readonly FileSpec[],
  { agentDirectory, inheritedFolder }: ServiceMappingsOptions,
): RunPlan {
  const folder = agentDirectory ?? inheritedFolder;
  const fileRelays = folder === undefined ? [] : readWrittenRelays(folder, files);
  // A host that waits for its slot has the files of an earlier definition.
  const missing = (agentDirectory === undefined ? listRelaySources(files) : []).find(({ rolePath }) =>
    fileRelays.every((relay) => relay.rolePath !== rolePath),
  );
  if (missing !== undefined)
    throw new MappingError(
      `a file has the relay of ${missing.rolePath}, and only the file's writer knows its password; ` +
        `use lockstep run --service, which writes the file, or set ${filesVariable} to the service's volume in a pod`,
    );
  const relays = mappings.filter(({ kind }) => kind === 'relay').map((one) => insertFolderInMapping(one, folder));
  return { mappings: relays, files: [], fileRelays, folder };
}

/** A service without relays may have a file of its own with that name. */
function readWrittenRelays(directory: string, declared: readonly FileSpec[]): readonly FileRelay[] {
  return declared.some(({ name }) => name === relaysFileName) ? [] : readFileRelays(directory);
}

/**
 * Replaces the derived PKI roles with the paths that the definition names. The owner's access to exactly those paths
 * was checked, so a member who may use `issue` need not have `sign`.
 */
function useNamedRoles(file: FileSpec, namedFiles: JsonObject[string]): FileSpec {
  const sources = file.sources.map((source, index) => {
    if (source.kind !== 'certificate') return source;
    const named = parseJsonSettings({ files: namedFiles }).get('files').get(file.name);
    const sourceName = file.format.kind === 'template' ? file.format.sourceNames?.[index] : undefined;
    const from = (sourceName === undefined ? named : named.get('sources').get(sourceName)).get('from');
    const [action, role = ''] = from.asApiPath().split('/').slice(-2);
    return { ...source, role, ...(action === 'issue' && { hasIssuedKey: true as const }) };
  });
  return { ...file, sources };
}
