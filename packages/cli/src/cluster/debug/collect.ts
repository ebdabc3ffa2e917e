import type { JsonObject } from '@lockstep/client/client';
import { isJsonObject } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { CliError } from '../../program/failure.ts';
import { formatJson, formatValue } from '../../program/output.ts';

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
      Object.entries(data).flatMap(([key, value]) => (isJsonObject(value) ? [[key, pick(...names)(value)]] : [])),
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
  metricsSource,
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
 * Collects the support bundle through `api`. A node that the cluster cannot report on is asked directly.
 * Failed requests are recorded instead of thrown, so a sealed or partitioned node still yields a partial bundle.
 *
 * A member receives a token only if it has proven the cluster's keys, or if the operator has named its address.
 *
 * @param options.addresses - Additional nodes to query. Without a quorum, the member list is unavailable.
 */
export async function collectSupportBundle(
  api: ApiClient,
  options: { readonly addresses: readonly string[]; readonly metricsToken: string | undefined },
): Promise<SupportBundle> {
  const contents: Contents = { files: new Map(), missing: [] };
  const [{ members }] = await Promise.all([
    collect(contents, () => api, 'cluster', membersSource),
    ...clusterSources.map((source) => collect(contents, () => api, 'cluster', source)),
  ]);
  const listed = [members].flat().filter(isJsonObject);
  const nodes: { readonly address: string; readonly folder: string }[] = [];
  const addNode = (address: string, name = address.replace(/^\w+:\/\//, '')): string => {
    const folder = `nodes/${nodes.length + 1}-${name.replaceAll(/[^\w.-]/g, '_').slice(0, folderLengthMax)}`;
    nodes.push({ address, folder });
    return folder;
  };
  for (const { id, name, api_address: address } of listed)
    await collectThroughCluster(contents, api, addNode(formatValue(address), formatValue(name)), formatValue(id));
  // The configured address may be a load balancer, so it counts as a node only if no member could be read through it.
  const hasResponded = ({ folder }: (typeof nodes)[number]): boolean => contents.files.has(`${folder}/health.json`);
  const others = [...(nodes.some(hasResponded) ? [] : [api.address]), ...options.addresses];
  for (const address of others.map((item) => item.replace(/\/$/, '')))
    if (!nodes.some((node) => node.address === address)) addNode(address);
  const named = [api.address, ...options.addresses].map((address) => address.replace(/\/$/, ''));
  const connect = (address: string, source: Source): ApiClient => {
    const isProven = listed.some((member) => member['api_address'] === address && member['keys_proven'] === true);
    if (!isProven && !named.includes(address)) return api.at(address).withToken(undefined);
    const node = isProven ? api.atMember(address) : api.at(address);
    const { metricsToken } = options;
    return source === metricsSource && metricsToken !== undefined ? node.withToken(metricsToken) : node;
  };
  const remaining = nodes.filter((node) => !hasResponded(node));
  await Promise.all(
    remaining.flatMap(({ address, folder }) =>
      nodeSources.map((source) => collect(contents, () => connect(address, source), folder, source)),
    ),
  );
  return { ...contents, nodes: nodes.map((node) => ({ ...node, responded: hasResponded(node) })) };
}

interface Contents {
  readonly files: SupportBundle['files'];
  readonly missing: SupportBundle['missing'][number][];
}

async function collectThroughCluster(contents: Contents, api: ApiClient, folder: string, id: string): Promise<void> {
  try {
    const { data = {} } = await api.call('read', `sys/diagnostics/bundle/${id}`);
    for (const source of nodeSources) {
      const response = data[source.path];
      if (typeof response === 'string' || isJsonObject(response))
        contents.files.set(`${folder}/${source.file}`, formatFile(source, response));
    }
  } catch (error) {
    recordFailure(contents, folder, error);
  }
}

async function collect(
  contents: Contents,
  connect: () => ApiClient,
  folder: string,
  source: Source,
): Promise<JsonObject> {
  const file = `${folder}/${source.file}`;
  try {
    const { data = {}, raw } = await connect().call('read', source.path, source.query);
    contents.files.set(file, formatFile(source, raw ?? data));
    return data;
  } catch (error) {
    recordFailure(contents, file, error);
    return {};
  }
}

function formatFile({ select }: Source, response: string | JsonObject): string {
  return typeof response === 'string' ? response : formatJson(select?.(response) ?? response);
}

function recordFailure({ missing }: Contents, file: string, error: unknown): void {
  if (!(error instanceof CliError)) throw error;
  missing.push({ file, error: error.message.replaceAll(/\s+/g, ' ') });
}
