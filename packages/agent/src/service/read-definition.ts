// Reads a service's definition. Its owner writes it, and the agent may run as root. So, like a pod's attributes, it selects only what
// the service's own token reads: no command, user, address, local path or reserved variable.
import type { JsonObject } from '@lockstep/client/client';
import { parseFiles, requireFewCertificates } from '@lockstep/service/delivery/parse-files';
import { parseSpiffeRolePath } from '../config/parse-workloads.ts';
import { ConfigError, parseJsonSettings, type Setting } from '@lockstep/service/delivery/setting';
import { type FileSpec, isValidFileName, type Mapping } from '@lockstep/service/delivery/file-spec';
import { listPaths, parseServiceMapping } from '../run/mappings.ts';
import type { Requester, SpiffeSpec } from '../workload/options.ts';
import { requireApplied } from '../workload/send-request.ts';
import { deliveryBytesMax, variablesPerServiceMax } from './limits.ts';

/** The parts of `Service` in contract/service-reports.ts that a delivery uses. `delivery` is not checked yet. */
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
}

export const getDefinitionPath = (service: string): string => `sys/services/${service}`;
export const getLoginRole = (service: string): string => `service-${service}`;

/** @throws {RequestError} */
export async function readDefinition(client: Requester, service: string, signal: AbortSignal): Promise<Definition> {
  const { data, etag } = await requireApplied(
    client,
    { operation: 'read', path: getDefinitionPath(service) },
    { signal },
  );
  const { version, delivery } = data;
  return { version: Number.isSafeInteger(version) ? Number(version) : 0, delivery, etag };
}

/**
 * Returns the content of a service's directory.
 *
 * @throws {ConfigError | MappingError} Naming the invalid key.
 */
export function parseDelivery(definition: Definition): Delivery {
  const delivery = openDelivery(definition);
  const spiffe = delivery.get('spiffe').isMapping ? delivery.get('spiffe') : undefined;
  const declared = parseFiles(delivery.get('files'), { hasSpiffe: spiffe !== undefined, hasTokenFile: true });
  requireFewCertificates(declared);
  const files = [
    ...listVariableFiles(parseEnv(delivery)),
    ...(spiffe ? [buildPeersFile(spiffe.get('peers'))] : []),
    ...declared,
  ];
  const repeated = files.find((file) => files.find(({ name }) => name === file.name) !== file);
  if (repeated !== undefined)
    throw new ConfigError(`two files would have the name ${repeated.name}; rename a file or a prefix`);
  return { files, spiffe: spiffe && parseSpiffeRolePath(spiffe.get('role')) };
}

/**
 * Returns what `lockstep run` delivers, and the number of files, which it does not deliver.
 *
 * @throws {ConfigError | MappingError} Naming the invalid key.
 */
export function parseVariables(definition: Definition): {
  readonly mappings: readonly Mapping[];
  readonly fileCount: number;
} {
  const delivery = openDelivery(definition);
  return { mappings: parseEnv(delivery), fileCount: delivery.get('files').asEntries().length };
}

/** An unknown key is an error, because the service may depend on what a later version added. */
function openDelivery({ delivery }: Definition): Setting {
  if (typeof delivery !== 'object' || delivery === null) throw new ConfigError('delivery must be a mapping');
  if (Buffer.byteLength(JSON.stringify(delivery)) > deliveryBytesMax)
    throw new ConfigError(`delivery must have at most ${deliveryBytesMax} bytes`);
  return parseJsonSettings(delivery).allowKeys(['env', 'files', 'spiffe']);
}

function parseEnv(delivery: Setting): readonly ReturnType<typeof parseServiceMapping>[] {
  const entries = delivery.get('env').asEntries();
  if (entries.length > variablesPerServiceMax)
    delivery.get('env').fail(`must have at most ${variablesPerServiceMax} entries`);
  return entries.map(([name, target]) => parseServiceMapping(name, target.asText()));
}

/** Returns `env` with all variables, and a file such as `db.env` for each prefix. */
function listVariableFiles(mappings: ReturnType<typeof parseEnv>): readonly FileSpec[] {
  const buildFile = (name: string, own: readonly Mapping[]): FileSpec => {
    if (!isValidFileName(name)) throw new ConfigError(`${own[0]?.origin} is too long for the name of a file`);
    return {
      name,
      sources: listPaths(own).map((path) => ({ kind: 'secret', path })),
      format: { kind: 'variables', mappings: own },
    };
  };
  const prefixes = mappings.filter(({ kind }) => kind === 'secret');
  return [
    ...prefixes.map((prefix) => buildFile(`${prefix.name.toLowerCase()}.env`, [prefix])),
    buildFile('env', mappings),
  ];
}

/** The file exists also without peers, so that a program that enforces it refuses everyone. */
function buildPeersFile(peers: Setting): FileSpec {
  const ids = peers.asOptionalList().map((peer) => peer.asText(/^spiffe:\/\/[\w.-]+(\/[\w.-]+)+$/, 'a SPIFFE ID'));
  return { name: 'peers', sources: [], format: { kind: 'text', text: ids.map((id) => `${id}\n`).join('') } };
}
