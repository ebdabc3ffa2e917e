// Reads a service's definition. Its owner writes it, and the agent may run as root. So, like a pod's attributes, it
// selects only what the service's own token reads: no command, user, address, local path or reserved variable.
import type { JsonObject } from '@lockstep/client/client';
import type { ServiceIdentity } from '@lockstep/reports/service-reports';
import { parseFiles, requireFewCertificates } from '@lockstep/service/delivery/parse-files';
import { parseSpiffeRolePath } from '../config/parse-workloads.ts';
import { ConfigError, parseJsonSettings, type Setting } from '@lockstep/service/delivery/setting';
import { type FileSpec, listRelaySources, type Mapping } from '@lockstep/service/delivery/file-spec';
import {
  buildFolderMapping,
  insertFolderInFile,
  insertFolderInMapping,
} from '@lockstep/service/delivery/files-variable';
import { relaysFileName } from '@lockstep/service/delivery/parse-relay';
import { parseServiceVariables } from '@lockstep/service/delivery/parse-variables';
import { listPaths, listSuppliers } from '@lockstep/service/delivery/variables';
import type { Requester, SpiffeSpec } from '../workload/options.ts';
import { fetchResponse } from '../workload/send-request.ts';

/** Maximum size of a definition's `delivery`, as JSON. Parsing it blocks the renewals of other workloads. */
const deliveryBytesMax = 256 * 1024;

/** The parts of `Service` in reports/service-reports.ts that a delivery uses. `delivery` is not checked yet. */
export interface Definition {
  readonly version: number;
  readonly delivery: JsonObject[string];
  /** Lets the cluster revalidate the definition. */
  readonly etag?: string | undefined;
}

export interface Delivery {
  /** The declared files, and those for the variables and the peers. */
  readonly files: readonly FileSpec[];
  readonly spiffe: Pick<SpiffeSpec, 'mount' | 'role'> | undefined;
  readonly identity: ServiceIdentity;
  /** Those of `identity` that only the service's relays need. */
  readonly relayIdentity: ServiceIdentity;
  readonly credentialsGeneration: string | undefined;
}

export const getDefinitionPath = (service: string): string => `sys/services/${service}`;
export const getLoginRole = (service: string): string => `service-${service}`;

/** @throws {RequestError} */
export async function readDefinition(client: Requester, service: string, signal: AbortSignal): Promise<Definition> {
  return (await readService(client, service, signal)).definition;
}

/**
 * Like `readDefinition`, but also returns `files` as its author wrote it, with the named PKI roles.
 *
 * @throws {RequestError}
 */
export async function readService(
  client: Requester,
  service: string,
  signal: AbortSignal,
): Promise<{ readonly definition: Definition; readonly namedFiles: JsonObject[string] }> {
  const { data, etag } = await fetchResponse(
    client,
    { operation: 'read', path: getDefinitionPath(service) },
    { signal },
  );
  const { version, delivery, files: namedFiles = {} } = data;
  return { definition: { version: Number.isSafeInteger(version) ? Number(version) : 0, delivery, etag }, namedFiles };
}

/**
 * Returns the content of a service's directory.
 *
 * @param newest - Removing a peer revokes its access, so only the peers that this definition also has are delivered.
 * @param folder - The path at which the program finds the directory, if it is known.
 * @throws {ConfigError | FolderError} Naming the invalid key.
 */
export function parseDelivery(definition: Definition, newest: Definition = definition, folder?: string): Delivery {
  const delivery = openDelivery(definition);
  const spiffe = delivery.get('spiffe').isMapping ? delivery.get('spiffe') : undefined;
  const kinds = ['svid', 'token'] as const;
  const identity =
    spiffe
      ?.get('identity')
      .optional?.asOptionalList()
      .map((item) => item.asChoice(kinds)) ?? kinds;
  const hasSpiffe = spiffe !== undefined && identity.includes('svid');
  const declared = parseDeclaredFiles(delivery.get('files'), hasSpiffe).map((file) => insertFolderInFile(file, folder));
  const relayIdentity =
    spiffe
      ?.get('relay_identity')
      .asOptionalList()
      .map((item) => item.asChoice(kinds)) ?? [];
  const credentialsGeneration = delivery.get('credentials_generation').optional?.asText(/^\d+$/, 'a whole number');
  const variables = parseServiceVariables(delivery).map((mapping) => insertFolderInMapping(mapping, folder));
  // Another line in `env` would reload each service with files when its agent is upgraded.
  const setsFolder = folder !== undefined && delivery.get('uses_files_variable').optional !== undefined;
  const folderVariable = setsFolder ? [buildFolderMapping(folder)] : [];
  const files = [
    ...listVariableFiles([...omitRelayRequirements(variables), ...folderVariable]),
    ...listRelaysFile(variables, declared, credentialsGeneration),
    ...(spiffe
      ? [
          buildPeersFile(
            spiffe.get('peers'),
            (newest === definition
              ? spiffe
              : parseJsonSettings({ newest: newest.delivery }).get('newest').get('spiffe')
            ).get('peers'),
          ),
        ]
      : []),
    ...declared,
  ];
  const repeated = files.find((file) => files.find(({ name }) => name === file.name) !== file);
  if (repeated !== undefined)
    throw new ConfigError(`two files would have the name ${repeated.name}; rename a file or a prefix`);
  return {
    files,
    identity,
    relayIdentity,
    credentialsGeneration,
    spiffe: spiffe && parseSpiffeRolePath(spiffe.get('role')),
  };
}

/**
 * Returns the variables and the declared files, which is what `lockstep run` delivers.
 *
 * @throws {ConfigError} Naming the invalid key.
 */
export function parseVariables(definition: Definition): {
  readonly mappings: readonly Mapping[];
  readonly files: readonly FileSpec[];
} {
  const delivery = openDelivery(definition);
  return { mappings: parseServiceVariables(delivery), files: parseDeclaredFiles(delivery.get('files'), true) };
}

/** @throws {ConfigError} */
function parseDeclaredFiles(files: Setting, hasSpiffe: boolean): readonly FileSpec[] {
  const declared = parseFiles(files, { hasSpiffe, hasTokenFile: true, isService: true });
  requireFewCertificates(declared);
  return declared;
}

/** An unknown key is an error, because the service may depend on what a later version added. */
function openDelivery({ delivery }: Definition): Setting {
  if (typeof delivery !== 'object' || delivery === null) throw new ConfigError('delivery must be a mapping');
  if (Buffer.byteLength(JSON.stringify(delivery)) > deliveryBytesMax)
    throw new ConfigError(`delivery must have at most ${deliveryBytesMax} bytes`);
  return parseJsonSettings(delivery).allowKeys([
    'env_from',
    'env',
    'require',
    'files',
    'spiffe',
    'credentials_generation',
    'uses_files_variable',
  ]);
}

/** Returns `env` with all variables, and a file such as `db.env` for each prefix. */
function listVariableFiles(mappings: readonly Mapping[]): readonly FileSpec[] {
  const buildFile = (name: string, own: readonly Mapping[]): FileSpec => {
    return {
      name,
      sources: listPaths(own).map((path) => ({ kind: 'secret', path })),
      format: { kind: 'variables', mappings: own },
    };
  };
  const required = Map.groupBy(
    mappings.filter((mapping) => mapping.kind === 'required'),
    ({ name }) => {
      const [first, second] = listSuppliers(mappings, name);
      return second === undefined ? first : undefined;
    },
  );
  const prefixFiles = mappings.flatMap((one) =>
    one.kind === 'secret' && one.name !== undefined
      ? buildFile(`${one.name.toLowerCase()}.env`, [one, ...(required.get(one) ?? [])])
      : [],
  );
  return [...prefixFiles, buildFile('env', mappings)];
}

/** The file `env` lacks the variables of relays, so it cannot meet a requirement for one. */
function omitRelayRequirements(mappings: readonly Mapping[]): readonly Mapping[] {
  const isRelayed = (name: string): boolean => listSuppliers(mappings, name).some(({ kind }) => kind === 'relay');
  return mappings.filter((one) => one.kind !== 'required' || !isRelayed(one.name));
}

/**
 * The file says that the program needs relays. Its change makes the agent reload the program, which gives the relays
 * new accounts, so it also has the generation of `service replace-credentials`.
 */
function listRelaysFile(
  mappings: readonly Mapping[],
  files: readonly FileSpec[],
  generation: string | undefined,
): readonly FileSpec[] {
  const relays = mappings.filter((one) => one.kind === 'relay');
  const sources = listRelaySources(files);
  if (relays.length + sources.length === 0) return [];
  const entries = relays.map(({ name, rolePath, format }) => [name, { relay: rolePath, template: format?.text }]);
  const env = Object.fromEntries(entries);
  const rolePaths = sources.map(({ rolePath }) => rolePath);
  return [{ name: relaysFileName, sources, format: { kind: 'relays', env, generation, rolePaths } }];
}

/** The file exists also without peers, so that a program that enforces it refuses everyone. */
function buildPeersFile(peers: Setting, allowed: Setting): FileSpec {
  const parse = (list: Setting): readonly string[] =>
    list.asOptionalList().map((peer) => peer.asText(/^spiffe:\/\/[\w.-]+(\/[\w.-]+)+$/, 'a SPIFFE ID'));
  const kept = new Set(parse(allowed));
  const ids = parse(peers).filter((id) => kept.has(id));
  return { name: 'peers', sources: [], format: { kind: 'text', text: ids.map((id) => `${id}\n`).join('') } };
}
