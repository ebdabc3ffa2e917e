// One volume of a pod. It has a tmpfs of its own, so that no secret reaches the node's disk:
//
//   state      the kubelet's last request
//   workload/  the workload's keys, tokens and leases, and a service's definition
//   files/     the workload's directory, which is bound to the kubelet's target path
//
// The tmpfs outlives the driver's process, and it outlives the pod until the pod's token is revoked.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { shell } from '@lockstep/contract/command-line';
import { Secret } from '@lockstep/contract/secret';
import type { FileSpec } from '@lockstep/service/delivery/file-spec';
import { PodService, type PodServiceOptions } from '../service/pod-service.ts';
import type { AgentContext } from '../workload/context.ts';
import type { ServiceSpec, Workload, WorkloadStatus } from '../workload/options.ts';
import { StateFile } from '../workload/state-file.ts';
import { startWorkload } from '../workload/workload.ts';
import { revokeWorkload } from '../workload/workload-state.ts';
import { bindDirectory, findMountedDevice, mountTmpfs, removeMount } from './mounts.ts';
import { expandPodVariables } from './pod-variables.ts';
import type { DriverSettings, VolumeRequest } from './volume-request.ts';
import type { VolumeSpec } from './volume-attributes.ts';

/**
 * Size of a volume's file system, which holds its state and two generations of files.
 * The driver is charged for its memory.
 */
const volumeBytesMax = 32 * 1024 * 1024;
/**
 * Time for a volume's first files. The kubelet waits for two minutes, and then cannot tell whether the volume is
 * mounted.
 */
const firstDeliveryTimeoutMs = 60_000;
/** Interval between checks for a failure of the first delivery. */
const firstDeliveryPollMs = 100;

type SavedRequest = Omit<VolumeRequest, 'token'> & { readonly token: string };

export class PodVolume {
  readonly #context: AgentContext;
  readonly #settings: DriverSettings;
  readonly #root: string;
  readonly #file: StateFile<SavedRequest>;
  #request: VolumeRequest | undefined;
  #workload: Workload | undefined;
  #stopping: Promise<void> | undefined;

  /** @param root - The mount point of the volume's tmpfs. If it exists, the volume continues from its state. */
  constructor(context: AgentContext, settings: DriverSettings, root: string) {
    this.#context = context;
    this.#settings = settings;
    this.#root = root;
    this.#file = new StateFile(root);
    const saved = this.#file.read((message) => context.log('warn', message));
    this.#request = saved && { ...saved, token: Secret.fromText(saved.token) };
  }

  /** Returns the kubelet's request if the volume is mounted at its target. Any other volume must be revoked. */
  findPublishedRequest(): VolumeRequest | undefined {
    const device = this.#request && findMountedDevice(this.#request.targetPath);
    return device !== undefined && device === findMountedDevice(this.#root) ? this.#request : undefined;
  }

  /** Fills the volume, and then mounts it at its target. After a failure, the caller must revoke it. */
  async publish(request: VolumeRequest, spec: VolumeSpec): Promise<void> {
    await mountTmpfs(this.#root, volumeBytesMax);
    await this.#save(request);
    await waitForFiles(this.start(request, spec));
    await bindDirectory(join(this.#root, 'files'), request.targetPath);
  }

  start({ name, groupId, token }: VolumeRequest, { role, ...spec }: VolumeSpec): Workload {
    const jwt = (): string => (this.#request?.token ?? token).revealText();
    const adaptFile = (file: FileSpec): FileSpec => expandPodVariables(file, name);
    const options: Omit<PodServiceOptions, keyof ServiceSpec> & Pick<ServiceSpec, 'name' | 'access'> = {
      name,
      // Without a group, a container may run as any user. On the node, only root can enter the parents of the directory
      // and the target.
      access: groupId === undefined ? { kind: 'everyone' } : { kind: 'group', groupId },
      directory: join(this.#root, 'files'),
      stateDirectory: join(this.#root, 'workload'),
      login: { kind: 'own', login: { method: 'kubernetes', mount: this.#settings.authPath, role, jwt } },
    };
    this.#workload =
      'service' in spec
        ? new PodService(this.#context, { ...spec, ...options, adaptFile })
        : startWorkload(this.#context, { ...spec, ...options, files: spec.files.map(adaptFile) });
    return this.#workload;
  }

  status(): WorkloadStatus | undefined {
    return this.#workload?.status();
  }

  /** Keeps the pod's newest token for the next login. Kubernetes does not let a pod's volume change otherwise. */
  async replaceToken(token: Secret): Promise<void> {
    if (this.#request !== undefined) await this.#save({ ...this.#request, token });
  }

  /** Stops renewal. The files and credentials stay valid. */
  stop(): Promise<void> {
    this.#stopping ??= this.#workload?.stop({ revoke: false });
    return this.#stopping ?? Promise.resolve();
  }

  /** Stops the volume, revokes its credentials, and deletes its tmpfs. After a failure, it can be called again. */
  async revoke(): Promise<void> {
    await this.stop().catch((error: unknown) => this.#context.log('warn', `cannot stop a volume: ${String(error)}`));
    rmSync(join(this.#root, 'files'), { recursive: true, force: true });
    await revokeWorkload(this.#context, join(this.#root, 'workload'));
    await removeMount(this.#root);
  }

  async #save(request: VolumeRequest): Promise<void> {
    this.#request = request;
    await this.#file.write({ ...request, token: request.token.revealText() });
  }
}

/** Throws at the first failure, because the kubelet retries, and shows the reason among the pod's events. */
async function waitForFiles(workload: Workload): Promise<void> {
  const deadlineMs = performance.now() + firstDeliveryTimeoutMs;
  while (await Promise.race([workload.ready.then(() => false), setTimeout(firstDeliveryPollMs, true)])) {
    const { items, service } = workload.status();
    const failed = items.find(({ error }) => error !== undefined);
    const hint = service === undefined ? '' : `; run ${shell`lockstep service check ${service.name}`}`;
    if (failed !== undefined) throw new Error(`${failed.name}: ${failed.error}${hint}`);
    if (performance.now() > deadlineMs)
      throw new Error(`Lockstep did not deliver the files within ${firstDeliveryTimeoutMs / 1_000} s`);
  }
}
