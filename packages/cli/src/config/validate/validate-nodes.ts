import { hostname } from 'node:os';
import { resolve } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { listConfigProblems } from '@lockstep/server/node/config/config-problems';
import { isMap, isNode, isScalar, isSeq } from 'yaml';
import { getObjectField } from '@lockstep/contract/json';
import { parseStrictYaml, parseYamlFile, readClusterFileText } from '../cluster-file/strict-yaml.ts';
import type { Terminal } from '../../program/terminal.ts';
import { readNodeConfigFile } from '../../cluster/bootstrap/node-config-file.ts';
import {
  describeUnlistedHost,
  listClusterFileNodes,
  readClusterFileNodes,
  readNodeConfigFromClusterFile,
} from '../../cluster/bootstrap/node-from-file.ts';
import type { Findings } from './validate-resources.ts';

type Environment = Terminal['environment'];
type KeyPath = readonly PropertyKey[];

/** Checks the configuration of a node that runs on this machine. */
export async function validateNodeConfigFile(file: string, environment: Environment): Promise<Findings> {
  const problems = listConfigProblems(file, await readNodeConfigFile(file), environment);
  const locate = createLocator(file);
  return { problems: problems.map(({ path, message }) => `${locate(path).place}: ${message}`), unchecked: [] };
}

/** Reports whether a cluster file has the section `cluster`. */
export function hasClusterSection(file: string): boolean {
  return parseStrictYaml(file, readClusterFileText(file)).document.has('cluster');
}

/**
 * Checks the `cluster` section of a file.
 *
 * @param localNode - The only node to check, whose files must exist. If undefined, all nodes are checked, and a missing
 * file or environment variable is not a problem.
 */
export function validateClusterSection(
  file: string,
  localNode: string | undefined,
  environment: Environment,
): Findings {
  const entryPaths = new Map(listClusterFileNodes(file).map(({ name, path }) => [name, path]));
  const names = [...entryPaths.keys()];
  // Without any node, reading an arbitrary one gives the error.
  const selected = localNode === undefined ? (names.length === 0 ? ['nodes'] : names) : [localNode];
  const read = (name: string): JsonObject => readNodeConfigFromClusterFile(file, name, '');
  const locate = createLocator(file);
  const locateSetting = (name: string, path: KeyPath): string => {
    const entry = entryPaths.get(name) ?? [];
    const shared = ['cluster', ...(path[1] === 'secret_file' ? ['secret_file'] : path)];
    // A setting is in the node's entry, in that of its region, or in the section itself.
    const places = [[...entry, ...path], [...entry.slice(0, -2), ...path], shared].map(locate);
    return places.reduce((best, other) => (other.missingKeys < best.missingKeys ? other : best)).place;
  };
  const problems = new Set<string>();
  const unchecked = new Set<string>();
  for (const name of selected)
    for (const { path, message, kind } of listConfigProblems(file, read(name), environment))
      (kind === 'missing-input' && localNode === undefined ? unchecked : problems).add(
        `${locateSetting(name, path)}: ${message}`,
      );
  if (localNode === undefined && !readClusterFileNodes(file, hostname()).hasHost) {
    // The systemd unit starts a node from that path. Any other copy may be on an operator's own machine.
    if (resolve(file).endsWith('/etc/lockstep/cluster.yaml'))
      problems.add(`${file}: cluster.nodes ${describeUnlistedHost(hostname())}`);
    else unchecked.add(`${file} has no entry for hostname ${hostname()}, so a node on this machine would need --node`);
  }
  const owners = new Map<unknown, string>();
  for (const [name, config] of names.map((node) => [node, read(node)] as const))
    for (const listener of ['http', 'peer', 'grpc']) {
      const { address, advertise = address } = getObjectField(config, listener) ?? {};
      const owner = owners.get(advertise);
      if (owner !== undefined)
        problems.add(
          `${locateSetting(name, [listener, 'advertise'])}: ${listener} of ${name} has the same address as ${owner}`,
        );
      if (advertise !== undefined) owners.set(advertise, `${listener} of ${name}`);
    }
  return { problems: [...problems], unchecked: [...unchecked] };
}

/** Returns a function that finds the line of a setting, or of its closest ancestor in the file. */
function createLocator(file: string): (path: KeyPath) => { readonly place: string; readonly missingKeys: number } {
  let parsed: ReturnType<typeof parseYamlFile> | undefined;
  return (path) => {
    const { document, lines } = (parsed ??= parseYamlFile(file, readClusterFileText(file)));
    let node: unknown = document.contents;
    let offset = 0;
    let depth = 0;
    for (const key of path) {
      const pair = isMap(node)
        ? node.items.find((item) => isScalar(item.key) && String(item.key.value) === key)
        : undefined;
      const element: unknown = isSeq(node) && typeof key === 'number' ? node.items[key] : undefined;
      const start = pair?.key ?? element;
      if (!isNode(start)) break;
      node = pair?.value ?? element;
      offset = start.range?.[0] ?? offset;
      depth = depth + 1;
    }
    return { place: `${file}:${lines.linePos(offset).line}`, missingKeys: path.length - depth };
  };
}
