import type { JsonObject } from '@lockstep/client/client';
import { type ApiClient, isObject } from '../api.ts';
import { CliError } from '../failure.ts';
import { formatJson, formatValue } from '../output.ts';

/**
 * An API endpoint whose response goes into the support bundle. If the response may contain secrets or free text,
 * `select` picks its safe fields.
 */
interface Source {
  readonly file: string;
  readonly path: string;
  readonly query?: JsonObject;
  readonly select?: (data: JsonObject) => JsonObject;
}

const pick =
  (...names: readonly string[]) =>
  (data: JsonObject): JsonObject =>
    Object.fromEntries(Object.entries(data).filter(([name]) => names.includes(name)));

const pickFromEach =
  (...names: readonly string[]) =>
  (data: JsonObject): JsonObject =>
    Object.fromEntries(
      Object.entries(data).flatMap(([key, value]) => (isObject(value) ? [[key, pick(...names)(value)]] : [])),
    );

const membersSource: Source = { file: 'members.json', path: 'sys/cluster/members' };

const clusterSources: readonly Source[] = [
  { file: 'autopilot.json', path: 'sys/storage/raft/autopilot/state' },
  { file: 'upgrade.json', path: 'sys/cluster/upgrade' },
  { file: 'key-status.json', path: 'sys/key-status' },
  { file: 'mounts.json', path: 'sys/mounts', select: pickFromEach('type', 'accessor', 'config') },
  { file: 'auth.json', path: 'sys/auth', select: pickFromEach('type', 'accessor', 'config') },
  {
    file: 'leases.json',
    path: 'sys/leases',
    query: { include_child_namespaces: true },
    select: pick('lease_count', 'paused'),
  },
];

const metricsSource: Source = { file: 'metrics.txt', path: 'sys/metrics' };

const nodeSources: readonly Source[] = [
  { file: 'health.json', path: 'sys/health' },
  { file: 'leader.json', path: 'sys/leader' },
  {
    file: 'seal-status.json',
    path: 'sys/seal-status',
    select: pick('type', 'initialized', 'sealed', 't', 'n', 'progress', 'recovery_seal'),
  },
  { file: 'seals.json', path: 'sys/seals' },
  { file: 'config.json', path: 'sys/config/state/sanitized' },
  { file: 'host.json', path: 'sys/host-info' },
  { file: 'audit.json', path: 'sys/audit', select: pickFromEach('type', 'local') },
  { file: 'loggers.json', path: 'sys/loggers' },
  { file: 'log.jsonl', path: 'sys/monitor/recent' },
];

/** Maximum length of a node's folder name in the bundle. It keeps every path within tar's limit of 100 characters. */
const folderLengthMax = 50;

export interface SupportBundle {
  /** File contents by relative path. */
  readonly files: Map<string, string>;
  readonly nodes: readonly { readonly address: string; readonly folder: string; readonly responded: boolean }[];
  /** The files that could not be collected. */
  readonly missing: readonly { readonly file: string; readonly error: string }[];
}

/**
 * Collects the support bundle: the cluster's status through `api`, and each node's status directly from that node.
 * Failed requests are recorded instead of thrown, so a sealed or partitioned node still yields a partial bundle.
 *
 * @param options.addresses - Additional nodes to query. Without a quorum, the member list is unavailable.
 */
export async function collectSupportBundle(
  api: ApiClient,
  options: { readonly addresses: readonly string[]; readonly metricsToken: string | undefined },
): Promise<SupportBundle> {
  const files = new Map<string, string>();
  const missing: SupportBundle['missing'][number][] = [];
  const collect = async (connect: () => ApiClient, folder: string, source: Source): Promise<JsonObject> => {
    const file = `${folder}/${source.file}`;
    try {
      const { data = {}, raw } = await connect().call('read', source.path, source.query);
      files.set(file, raw ?? formatJson(source.select?.(data) ?? data));
      return data;
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      missing.push({ file, error: error.message.replaceAll(/\s+/g, ' ') });
      return {};
    }
  };
  const [{ members }] = await Promise.all([
    collect(() => api, 'cluster', membersSource),
    ...clusterSources.map((source) => collect(() => api, 'cluster', source)),
  ]);
  const listed = [members]
    .flat()
    .filter(isObject)
    .map((member) => formatValue(member['api_address']));
  const addresses = [api.address, ...listed, ...options.addresses].map((address) => address.replace(/\/$/, ''));
  const nodes = await Promise.all(
    [...new Set(addresses)].map(async (address, index) => {
      const folder = `nodes/${index + 1}-${address
        .replace(/^\w+:\/\//, '')
        .replaceAll(/[^\w.-]/g, '_')
        .slice(0, folderLengthMax)}`;
      const connect = (): ApiClient => api.at(address);
      const { metricsToken } = options;
      await Promise.all([
        collect(
          () => (metricsToken === undefined ? connect() : connect().withToken(metricsToken)),
          folder,
          metricsSource,
        ),
        ...nodeSources.map((source) => collect(connect, folder, source)),
      ]);
      return { address, folder, responded: files.has(`${folder}/health.json`) };
    }),
  );
  return { files, nodes, missing };
}
