import { randomUUID } from 'node:crypto';
import { chmodSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { status } from '@grpc/grpc-js';
import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import type { AgentStatus } from '../daemon/metrics.ts';
import { StatusError, toStatus } from '../grpc-methods.ts';
import { workloadsPerAgentMax } from '../limits.ts';
import type { AgentContext } from '../workload/context.ts';
import { createLoggedHealth, type ItemHealth } from '../workload/item-health.ts';
import type { PublishRequest } from './messages.ts';
import { findMountedDevice, removeMount } from './mounts.ts';
import { PodVolume } from './pod-volume.ts';
import { parseVolumeAttributes } from './volume-attributes.ts';
import { type DriverSettings, parseTargetPath, parseVolumeRequest, type VolumeRequest } from './volume-request.ts';

/** Maximum volumes of one pod, so that it cannot use up the node's. */
const volumesPerPodMax = 8;

/**
 * The volumes of one node. The mount table is the only record of whether a volume is in use, so a crash at any step
 * leaves a volume either published or due for revocation.
 */
export class NodeVolumes {
  readonly #context: AgentContext;
  readonly #settings: DriverSettings;
  readonly #directory: string;
  /** By target path. */
  readonly #volumes = new Map<string, PodVolume>();
  /** The last operation on each target path that has one in progress. */
  readonly #operations = new Map<string, Promise<unknown>>();
  /** Stopped volumes whose credentials are not revoked yet. */
  readonly #retired = new Set<PodVolume>();
  readonly #health: ItemHealth;
  readonly #revocations: RefreshLoop;

  /** Continues with the volumes of an earlier process. */
  constructor(context: AgentContext, settings: DriverSettings) {
    this.#context = context;
    this.#settings = settings;
    this.#directory = join(settings.kubeletDirectory, 'plugins', settings.name, 'volumes');
    mkdirSync(this.#directory, { recursive: true });
    chmodSync(this.#directory, 0o700);
    for (const name of readdirSync(this.#directory))
      this.#resume(new PodVolume(context, settings, join(this.#directory, name)));
    this.#health = createLoggedHealth(context.log, { item: 'revocation' });
    this.#revocations = this.#health.startLoop("revoke a deleted pod's leases", () => this.#revokeRetired());
  }

  /** Handles NodePublishVolume. The kubelet repeats it for a mounted volume, to pass the pod's current token. */
  publish(message: PublishRequest): Promise<void> {
    const { targetPath } = message;
    return this.#serialize(targetPath, async () => {
      parseTargetPath(targetPath, this.#settings);
      if (findMountedDevice(targetPath) === undefined)
        return await this.#create(parseVolumeRequest(message, this.#settings));
      try {
        const volume = this.#volumes.get(targetPath);
        if (volume === undefined)
          throw new Error("the volume's state is lost, so its files are not renewed; delete the pod");
        await volume.replaceToken(parseVolumeRequest(message, this.#settings).token);
      } catch (error) {
        // After an error, some kubelets delete the mount of the running pod (kubernetes/kubernetes#121271).
        this.#context.log('warn', `cannot update a volume: ${toStatus(error).details}`, { target: targetPath });
      }
    });
  }

  /** Handles NodeUnpublishVolume. It does not wait for Lockstep, so that pods can be deleted during an outage. */
  unpublish(targetPath: string): Promise<void> {
    return this.#serialize(targetPath, async () => {
      parseTargetPath(targetPath, this.#settings);
      this.#retire(targetPath);
      await removeMount(targetPath);
    });
  }

  status(): AgentStatus {
    const { error, failures } = this.#health;
    const workloads = [...this.#volumes.values()].flatMap((volume) => volume.status() ?? []);
    return { items: [{ name: 'revocation', expiresMs: undefined, error, failures }], workloads };
  }

  /** Stops all work. Another process can continue with the volumes. */
  async close(): Promise<void> {
    await Promise.all([...this.#volumes.values(), ...this.#retired].map((volume) => volume.stop()));
    await this.#revocations.stop();
  }

  #resume(volume: PodVolume): void {
    const request = volume.findPublishedRequest();
    if (request === undefined) return void this.#retired.add(volume);
    this.#volumes.set(request.targetPath, volume);
    try {
      volume.start(request, parseVolumeAttributes(request.attributes, this.#settings));
    } catch (error) {
      this.#context.log('warn', `cannot continue with a volume: ${toStatus(error).details}`, {
        workload: request.name,
      });
    }
  }

  async #create(request: VolumeRequest): Promise<void> {
    const { targetPath, name: workload } = request;
    const runStep = this.#context.steps.createRunner();
    const spec = await runStep(() => parseVolumeAttributes(request.attributes, this.#settings));
    this.#retire(targetPath);
    const { podUid } = parseTargetPath(targetPath, this.#settings);
    if ([...this.#volumes.keys()].filter((path) => path.includes(`/pods/${podUid}/`)).length >= volumesPerPodMax)
      throw new StatusError(
        status.INVALID_ARGUMENT,
        `a pod can have at most ${volumesPerPodMax} volumes of this driver`,
      );
    if (this.#volumes.size + this.#retired.size >= workloadsPerAgentMax)
      throw new StatusError(status.FAILED_PRECONDITION, `this node has the maximum of ${workloadsPerAgentMax} volumes`);
    const volume = new PodVolume(this.#context, this.#settings, join(this.#directory, randomUUID()));
    this.#volumes.set(targetPath, volume);
    try {
      await volume.publish(request, spec);
      this.#context.log('info', 'mounted the volume', { workload });
    } catch (error) {
      // The kubelet takes this code as final, and will not call NodeUnpublishVolume.
      this.#retire(targetPath);
      throw new StatusError(status.FAILED_PRECONDITION, toStatus(error).details);
    }
  }

  #retire(targetPath: string): void {
    const volume = this.#volumes.get(targetPath);
    if (volume === undefined) return;
    this.#volumes.delete(targetPath);
    this.#retired.add(volume);
    // Stop at once, even if a slow round of revocations is running. `revoke` reports a failure to stop.
    volume.stop().catch(() => undefined);
    this.#revocations.wake();
  }

  async #revokeRetired(): Promise<number> {
    const revoke = (volume: PodVolume): Promise<boolean> => volume.revoke().then(() => this.#retired.delete(volume));
    for (const result of await Promise.allSettled([...this.#retired].map(revoke)))
      if (result.status === 'rejected') throw result.reason;
    return Infinity;
  }

  /** A kubelet that has restarted or timed out may send a call while the previous one is still running. */
  async #serialize(targetPath: string, operation: () => Promise<void>): Promise<void> {
    const result = (this.#operations.get(targetPath) ?? Promise.resolve()).then(operation);
    const settled = result.catch(() => undefined);
    this.#operations.set(targetPath, settled);
    await settled;
    if (this.#operations.get(targetPath) === settled) this.#operations.delete(targetPath);
    await result;
  }
}
