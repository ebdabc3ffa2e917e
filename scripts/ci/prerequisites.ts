import { spawnSync } from 'node:child_process';
import { existsSync, realpathSync } from 'node:fs';
import { homedir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { repositoryRoot } from '../source-tree.ts';
import type { Privilege, Step } from './step.ts';

const installer = join(repositoryRoot, '.ci/install-tools');
const cacheFolder = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
const toolsFolder = resolve(process.env['LOCKSTEP_CI_TOOLS'] || join(cacheFolder, 'lockstep/tools'));

/** Returns, by step name, what this machine lacks and how to get it. Steps that can run are omitted. */
export function findMissingPrerequisites(steps: readonly Step[]): ReadonlyMap<string, string> {
  const tools = listTools(steps);
  const check = tools.length === 0 ? undefined : spawnSync(installer, ['--check', toolsFolder, ...tools]);
  const installed = String(check?.stdout).split('\n');
  const reasonsByStep = new Map<string, string>();
  for (const step of steps) {
    const missing = step.tools.filter((tool) => !installed.includes(tool));
    const reasons = [
      missing.length > 0 ? `needs ${missing.join(', ')}: run \`.ci/run setup ${step.name}\`` : undefined,
      describeMissingPrivilege(step.privilege, step.name),
    ].filter((reason) => reason !== undefined);
    if (reasons.length > 0) reasonsByStep.set(step.name, reasons.join('; '));
  }
  return reasonsByStep;
}

/** Installs the missing tools of the steps, and reports whether all are now installed. */
export function installTools(steps: readonly Step[]): boolean {
  const tools = listTools(steps);
  return tools.length === 0 || spawnSync(installer, [toolsFolder, ...tools], { stdio: 'inherit' }).status === 0;
}

/** Returns a step's environment. It omits the caller's `LOCKSTEP_` variables, which can shorten or change a test. */
export function buildStepEnvironment(step: Step): NodeJS.ProcessEnv {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('LOCKSTEP_')));
  env['AWS_EC2_METADATA_DISABLED'] = 'true';
  if (step.tools.length === 0) return env;
  const path = [join(toolsFolder, 'bin'), ...(env['PATH'] ?? '').split(delimiter)];
  const plugin = path.map((folder) => join(folder, 'vault-plugin-database-redis')).find((file) => existsSync(file));
  if (plugin !== undefined) env['VAULT_REDIS_PLUGIN'] = realpathSync(plugin);
  return { ...env, PATH: path.join(delimiter), LOCKSTEP_ETCD_RAFT_TESTDATA: join(toolsFolder, 'share/etcd-cases') };
}

function listTools(steps: readonly Step[]): readonly string[] {
  return [...new Set(steps.flatMap((step) => step.tools))];
}

function describeMissingPrivilege(privilege: Privilege | undefined, name: string): string | undefined {
  if (privilege === undefined) return undefined;
  if (process.platform !== 'linux') return 'needs Linux';
  if (privilege === 'linux') return undefined;
  const isRoot = process.getuid?.() === 0;
  const sudo = `run \`sudo -E env "PATH=$PATH" .ci/run ${name}\``;
  if (privilege === 'root' && !isRoot) return `needs root: ${sudo}`;
  const { status } = spawnSync('unshare', ['--net', '--mount', ...(isRoot ? [] : ['--map-root-user']), 'true']);
  if (status === 0) return undefined;
  return `needs the right to create namespaces: ${isRoot ? 'use a machine or container with CAP_SYS_ADMIN' : sudo}`;
}
