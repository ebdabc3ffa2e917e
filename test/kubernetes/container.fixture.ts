// Runs a pod's first container in a bubblewrap sandbox, as user 1000 on a read-only root.
// The checkout replaces the image.
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { repositoryRoot } from '../../scripts/source-tree.ts';
import { type ControlPlane, getString } from './control-plane.fixture.ts';

export interface Probe {
  readonly httpGet: { readonly path: string };
  readonly initialDelaySeconds?: number;
  readonly periodSeconds: number;
  readonly timeoutSeconds: number;
  readonly failureThreshold: number;
}

interface VolumeSource {
  readonly configMap?: { readonly name: string };
  readonly secret?: { readonly secretName: string };
  readonly serviceAccountToken?: { readonly path: string; readonly audience?: string };
  readonly downwardAPI?: object;
}

interface Volume extends VolumeSource {
  readonly name: string;
  readonly emptyDir?: object;
  readonly projected?: { readonly sources: readonly VolumeSource[] };
  readonly persistentVolumeClaim?: { readonly claimName: string };
}

interface ContainerSpec {
  readonly command: readonly string[];
  readonly args?: readonly string[];
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  readonly readinessProbe?: Probe;
  readonly livenessProbe?: Probe;
  readonly lifecycle?: { readonly preStop: { readonly exec: { readonly command: readonly string[] } } };
}

export interface Pod {
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly uid: string;
    readonly deletionTimestamp?: string;
  };
  readonly spec: {
    readonly subdomain?: string;
    readonly restartPolicy: string;
    readonly serviceAccountName: string;
    readonly containers: readonly [ContainerSpec];
    readonly volumes: readonly Volume[];
  };
}

/** A running container. Disposing it kills the sandbox. */
export interface Container extends Disposable {
  /** Undefined while the container runs, and null if a signal ended it. */
  readonly exitCode: number | null | undefined;
  readonly readLog: () => string;
  /** Runs the preStop hook, sends SIGTERM, and returns the exit code. */
  readonly stop: () => Promise<number | null>;
}

interface Placement {
  readonly pod: Pod;
  readonly address: string;
  readonly hostsFile: string;
}

export async function listObjects<T>(plane: ControlPlane, path: string): Promise<readonly T[]> {
  return JSON.parse(getString(await plane.request('GET', path), 'items'));
}

/** Starts the container. Writes its `log` file and an `exec` script to `pods/NAME` in the control plane's directory. */
export async function startContainer(plane: ControlPlane, placement: Placement): Promise<Container> {
  const { metadata, spec } = placement.pod;
  const { command, args = [], lifecycle } = spec.containers[0];
  const folder = join(plane.directory, 'pods', metadata.name);
  rmSync(folder, { recursive: true, force: true });
  const sandbox = await prepareSandbox(plane, placement, folder);
  const quoted = sandbox.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
  writeFile(join(folder, 'exec'), `exec bwrap ${quoted} "$@"`);
  const log = openSync(join(folder, 'log'), 'w');
  const info = openSync(join(folder, 'info'), 'w');
  const child = spawn('bwrap', [...sandbox, '--info-fd', '3', ...command, ...args], {
    stdio: ['ignore', log, log, info],
  });
  for (const descriptor of [log, info]) closeSync(descriptor);
  const exited = once(child, 'exit');
  return {
    get exitCode() {
      return child.exitCode ?? (child.signalCode === null ? undefined : null);
    },
    readLog: () => readFileSync(join(folder, 'log'), 'utf8'),
    stop: async () => {
      if (lifecycle !== undefined) await promisify(execFile)('bwrap', [...sandbox, ...lifecycle.preStop.exec.command]);
      process.kill(JSON.parse(readFileSync(join(folder, 'info'), 'utf8'))['child-pid'], 'SIGTERM');
      await exited;
      return child.exitCode;
    },
    [Symbol.dispose]: () => void child.kill('SIGKILL'),
  };
}

async function prepareSandbox(plane: ControlPlane, placement: Placement, folder: string): Promise<readonly string[]> {
  const { pod, address, hostsFile } = placement;
  const { env, volumeMounts } = pod.spec.containers[0];
  const mounts: string[] = [];
  for (const volume of pod.spec.volumes) {
    const source = await prepareVolume(plane, placement, volume, join(folder, 'volumes', volume.name));
    const isWritable = volume.emptyDir !== undefined || volume.persistentVolumeClaim !== undefined;
    for (const { mountPath } of volumeMounts.filter(({ name }) => name === volume.name))
      mounts.push(isWritable ? '--bind' : '--ro-bind', source, mountPath);
  }
  writeFile(join(folder, 'lockstep'), '#!/bin/sh\nexec /opt/bin/node /opt/lockstep/scripts/bundle/cli.cjs "$@"', 0o700);
  writeFile(join(folder, 'nsswitch.conf'), 'hosts: files\n');
  const cache = join(plane.directory, 'compile-cache');
  mkdirSync(cache, { recursive: true });
  mounts.push('--bind', cache, '/opt/cache');
  const variables = {
    PATH: '/opt/bin:/usr/bin:/bin',
    NODE_COMPILE_CACHE: '/opt/cache',
    KUBERNETES_SERVICE_HOST: '127.0.0.1',
    KUBERNETES_SERVICE_PORT: new URL(plane.url).port,
    LOCKSTEP_REQUEST_WORKERS: process.env['LOCKSTEP_REQUEST_WORKERS'] ?? '0',
    // The only environment variable without a literal value refers to the pod's name.
    ...Object.fromEntries(
      env.map(({ name, value = pod.metadata.name }) => [name, value.replace('127.0.0.1', address)]),
    ),
  };
  return [
    ...'--unshare-user --uid 1000 --gid 1000 --cap-drop ALL --die-with-parent --dev /dev --clearenv'.split(' '),
    ...['/usr', '/bin', '/lib', '/lib64', '/proc'].flatMap((path) => ['--ro-bind-try', path, path]),
    ...Object.entries({
      '/opt/lockstep': repositoryRoot,
      '/opt/bin/node': process.execPath,
      '/opt/bin/lockstep': join(folder, 'lockstep'),
      '/etc/hosts': hostsFile,
      '/etc/nsswitch.conf': join(folder, 'nsswitch.conf'),
    }).flatMap(([target, source]) => ['--ro-bind', source, target]),
    ...mounts,
    ...'--remount-ro / --chdir /'.split(' '),
    ...Object.entries(variables).flatMap((pair) => ['--setenv', ...pair]),
  ];
}

/**
 * Returns the directory that backs a volume. The directory of a PersistentVolumeClaim is kept as long as the claim
 * exists.
 */
async function prepareVolume(
  plane: ControlPlane,
  { pod, address }: Placement,
  volume: Volume,
  folder: string,
): Promise<string> {
  if (volume.persistentVolumeClaim !== undefined) {
    const { claimName } = volume.persistentVolumeClaim;
    return await getPersistentVolumeClaimPath(plane, pod.metadata.namespace, claimName);
  }
  mkdirSync(folder, { recursive: true });
  for (const source of volume.projected?.sources ?? [volume]) {
    // The sandboxes share one network, so replace wildcard listen addresses with the pod's own address.
    for (const [name, content] of await readSource(plane, pod, source))
      writeFile(join(folder, name), typeof content === 'string' ? content.replaceAll('0.0.0.0', address) : content);
  }
  return folder;
}

/** Returns the directory that backs a PersistentVolumeClaim, and creates it if needed. */
export async function getPersistentVolumeClaimPath(
  plane: ControlPlane,
  namespace: string,
  name: string,
): Promise<string> {
  const claim = await plane.request('GET', `/api/v1/namespaces/${namespace}/persistentvolumeclaims/${name}`);
  const folder = join(plane.directory, 'claims', getString(claim, 'metadata', 'uid'));
  mkdirSync(folder, { recursive: true });
  return folder;
}

async function readSource(
  plane: ControlPlane,
  { metadata: { namespace }, spec }: Pod,
  { configMap, secret, serviceAccountToken: token, downwardAPI }: VolumeSource,
): Promise<readonly (readonly [string, string | Buffer])[]> {
  const readData = async (path: string): Promise<[string, string][]> =>
    Object.entries(
      JSON.parse(getString(await plane.request('GET', `/api/v1/namespaces/${namespace}/${path}`), 'data') || '{}'),
    );
  if (configMap !== undefined) return await readData(`configmaps/${configMap.name}`);
  if (secret !== undefined)
    return (await readData(`secrets/${secret.secretName}`)).map(([name, value]) => [
      name,
      Buffer.from(value, 'base64'),
    ]);
  if (token === undefined) return downwardAPI === undefined ? [] : [['namespace', namespace]];
  const audiences = token.audience === undefined ? [] : [token.audience];
  return [[token.path, await plane.createToken(namespace, spec.serviceAccountName, { audiences })]];
}

function writeFile(path: string, content: string | Buffer, mode = 0o400): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content, { mode });
}
