import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { version } from '@lockstep/server/version';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { getServerProgram, installRevision } from '../../support/install-revision.ts';
import { waitUntil } from '../../support/wait.ts';

/** Advance it after each release, and replace the table in new-features.ts. */
const previousRelease: Release = { name: '0.1.0-rc.3', commit: '3e82e1b45575a992862799e982a672c0d39661ee' };

export interface Release {
  readonly name: string;
  readonly commit: string;
}

/** An installed checkout of one version. */
export interface Build {
  /** The version. This tree has that of the previous release until the next one is prepared. */
  readonly name: string;
  readonly checkout: string;
  /** The file that starts a node. A build can therefore be the options of `TestNode.open`. */
  readonly program: string;
}

export interface Builds {
  readonly previous: Build;
  readonly current: Build;
}

/** What each scenario of this folder receives. */
export interface ScenarioOptions extends Builds {
  /** An empty folder. */
  readonly directory: string;
  readonly report: (line: string) => void;
}

/** Builds the previous release from the repository's history, in a folder that must not exist. */
export function installBuilds(folder: string): Builds {
  return {
    previous: installRelease(previousRelease, folder),
    current: { name: version, checkout: repositoryRoot, program: getServerProgram(repositoryRoot) },
  };
}

/** Builds a release from the repository's history, in a folder that must not exist. */
export function installRelease({ name, commit }: Release, folder: string): Build {
  return { name, checkout: folder, program: installRevision(commit, folder) };
}

/** Creates the first node of an empty cluster with the CLI of `build`, and starts the cluster. */
export async function bootstrap(cluster: TestCluster, build: Build): Promise<TestNode> {
  const node = await cluster.createNode('node-1', { program: build.program });
  await runCli(build, ['cluster', 'bootstrap', '--config', node.configFile], {});
  await cluster.start();
  return node;
}

export async function makeLeader(cluster: TestCluster, node: TestNode): Promise<void> {
  await waitUntil(async () => {
    const leader = await cluster.waitForLeader();
    if (leader !== node) await leader.call('POST', 'sys/cluster/transfer', { body: { node: node.name } });
    return leader === node;
  }, `${node.name} leads`);
}

export const getCliProgram = ({ checkout }: Build): string => join(checkout, 'scripts/bundle/cli.cjs');

/** Returns the command's standard output. Rejects unless it exits with 0. */
export async function runCli(build: Build, args: readonly string[], settings: NodeJS.ProcessEnv): Promise<string> {
  const options = { env: buildEnvironment(settings) };
  return (await promisify(execFile)(process.execPath, [getCliProgram(build), ...args], options)).stdout;
}

/** Omits the settings with which the user's own CLI reaches a cluster. */
export function buildEnvironment(settings: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !/^(LOCKSTEP|VAULT|BAO)_/.test(name));
  return { ...Object.fromEntries(inherited), ...settings };
}

/** Returns the settings with which the CLI calls these nodes as root. */
export function getAdminSettings(...nodes: readonly TestNode[]): NodeJS.ProcessEnv {
  const addresses = nodes.map(({ http }) => http).join();
  return { LOCKSTEP_ADDR: addresses, LOCKSTEP_CACERT: nodes[0]?.caFile, LOCKSTEP_TOKEN: nodes[0]?.rootToken };
}
