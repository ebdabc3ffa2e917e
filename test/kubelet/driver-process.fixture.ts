// Runs the command of the driver's DaemonSet as a process. The checkout replaces the image.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { docCommandEnv } from '../docs/page-commands.ts';
import { type ControlPlane, getString } from '../kubernetes/control-plane.fixture.ts';
import { nodeName } from './real-kubelet.fixture.ts';

interface PodSpec {
  readonly containers: readonly [
    {
      readonly command: readonly string[];
      readonly env: readonly { readonly name: string; readonly value?: string }[];
      readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
    },
  ];
  readonly volumes: readonly {
    readonly name: string;
    readonly hostPath?: { readonly path: string };
    readonly configMap?: { readonly name: string };
  }[];
}

/**
 * Like a container, the driver gets a mount namespace with a read-only root.
 * The kubelet has made its own directory a shared mount, so mounts below it propagate in both directions.
 */
const container = [
  '-m',
  '--propagation=unchanged',
  'sh',
  '-ec',
  'for path in / /run; do mount -n -o remount,bind,ro $path; done; exec "$@"',
  'sh',
];

export class DriverProcess {
  /** The output of all runs. */
  log = '';
  readonly #plane: ControlPlane;
  #child: ChildProcess | undefined;

  constructor(plane: ControlPlane) {
    this.#plane = plane;
  }

  /** Resolves when the kubelet has registered the driver. */
  async start(): Promise<void> {
    const daemonSet = await this.#plane.request('GET', '/apis/apps/v1/namespaces/lockstep/daemonsets/lockstep-csi');
    const spec: PodSpec = JSON.parse(getString(daemonSet, 'spec', 'template', 'spec'));
    await this.#prepareVolumes(spec);
    const [{ command, env }] = spec.containers;
    // The only variable without a literal value refers to the node's name.
    const variables = Object.fromEntries(env.map(({ name, value = nodeName }) => [name, value]));
    const [program, ...args] = command.map((word) => word.replace(/\$\((\w+)\)/g, (_, name) => variables[name] ?? ''));
    assert.equal(program, 'lockstep');
    const offset = this.log.length;
    const main = [process.execPath, join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...args];
    const child = spawn('unshare', [...container, ...main], { env: { ...docCommandEnv, ...variables } });
    this.#child = child;
    for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (this.log += text));
    await this.#plane.waitFor('the driver', async () => {
      assert.equal(child.exitCode, null, this.log);
      return this.log.includes('registered the driver', offset);
    });
  }

  /** Returns the exit code. */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<number | null | undefined> {
    const child = this.#child;
    this.#child = undefined;
    if (child?.kill(signal) === true) await once(child, 'exit');
    return child?.exitCode;
  }

  async #prepareVolumes({ containers: [{ volumeMounts }], volumes }: PodSpec): Promise<void> {
    for (const { name, mountPath } of volumeMounts) {
      const { hostPath, configMap } = volumes.find((volume) => volume.name === name) ?? {};
      mkdirSync(mountPath, { recursive: true });
      if (configMap === undefined) {
        assert.equal(hostPath?.path, mountPath);
        continue;
      }
      const object = await this.#plane.request('GET', `/api/v1/namespaces/lockstep/configmaps/${configMap.name}`);
      writeFileSync(join(mountPath, 'ca.crt'), getString(object, 'data', 'ca.crt'));
    }
  }
}
