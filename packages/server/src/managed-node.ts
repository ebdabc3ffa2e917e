import { setTimeout } from 'node:timers/promises';
import { LockstepError } from '@lockstep/contract/errors';
import type { NodeId } from '@lockstep/contract/ids';
import type { Secret } from '@lockstep/contract/secret';
import type { Member } from '@lockstep/core/raft/types';
import { readRetainedClusterCas } from '@lockstep/engine-system/cluster-state';
import { clusterCaStorageKey } from '@lockstep/engine-system/keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import { encodePem } from '@lockstep/contract/pem';
import { rebuildPollIntervalMs } from './disk/limits.ts';
import { requestMembershipChange } from './features/cluster/members/leader-requests.ts';
import { recordRootToken } from './features/cluster/seals/record-root-token.ts';
import { requestDeadlineMs } from './limits.ts';
import type { ConfigSource, DynamicMembershipConfig } from './node/config/config.ts';
import { formatLocalUrl } from './node/config/listener-config.ts';
import { autoInitialize } from './node/routes/initialize-node.ts';
import { canServeReads } from './node/node-context.ts';
import type { RunningNode } from './node/running-node.ts';
import { createSnapshotSource, type SnapshotSource } from './node/snapshot-source.ts';
import { type NodeGetter, runServer } from './run-server.ts';

type Advertised = DynamicMembershipConfig['advertised'];

/** Long enough to restore a large snapshot. The token outlives its task only if the process is killed. */
const rootTokenTtlSeconds = 3_600;
/** Longest wait for the leader when the node stops. The other nodes may be stopping too. */
const finalReadDeadlineMs = 1_000;

interface ManagedNodeOptions {
  readonly isNew: boolean;
  readonly adviseRestore: (clusterId: string) => string;
  /** Runs after a stop signal, before the node closes. It must not reject. */
  readonly onStop: (snapshots: SnapshotSource) => Promise<void>;
}

/**
 * An ordinary node in this process, with the operations that `lockstep up` cannot do through the API.
 * Each method throws the `LockstepError` `unavailable` while the node stops or restarts.
 */
export class ManagedNode {
  readonly #getNode: NodeGetter;

  private constructor(getNode: NodeGetter) {
    this.#getNode = getNode;
  }

  /** Starts a node like `runServer`, and initializes the cluster if it `isNew`. No client can call `sys/init` first. */
  static async start(source: ConfigSource, { isNew, adviseRestore, onStop }: ManagedNodeOptions): Promise<ManagedNode> {
    const beforeClose = async ({ context }: RunningNode): Promise<void> => {
      // A follower may lack the last writes. Without a quorum, its own state is the best that it has.
      await context.runtime.confirmRead(performance.now() + finalReadDeadlineMs).catch(() => undefined);
      await onStop(createSnapshotSource(context));
    };
    const managed = new ManagedNode(await runServer(source, { initialisesItself: true, adviseRestore, beforeClose }));
    const { context } = managed.#node;
    // Nobody receives the initial root token, so it expires at once.
    if (isNew && !context.sealController.isInitialized && !context.repair.isRebuilding)
      await autoInitialize(context, { ttlSeconds: 1 }).catch(async (error: unknown) => {
        await managed.close();
        throw error;
      });
    return managed;
  }

  get #node(): RunningNode {
    const node = this.#getNode();
    if (node === undefined) throw new LockstepError('unavailable', 'the node is stopping');
    return node;
  }

  get isRunning(): boolean {
    return this.#getNode() !== undefined;
  }

  get id(): NodeId {
    return this.#node.context.config.node.id;
  }

  get name(): string {
    return this.#node.context.config.node.name;
  }

  get clusterId(): string {
    return this.#node.context.config.clusterId;
  }

  get snapshots(): SnapshotSource {
    return createSnapshotSource(this.#node.context);
  }

  /** The URL at which this machine reaches the HTTP listener. */
  get localUrl(): string {
    return formatLocalUrl(this.#node.context.config.http);
  }

  /** The API addresses of the other members. */
  get peerUrls(): readonly string[] {
    const { consensus, config } = this.#node.context;
    return consensus.status().members.flatMap(({ node, apiAddress }) => (node === config.node.id ? [] : apiAddress));
  }

  /** The names of the seals that protect the data and new snapshots. */
  get sealNames(): readonly string[] {
    return this.#node.context.sealController.configuration?.seals.map(({ name }) => name) ?? [];
  }

  /** Reports whether the member at an API address has proven the cluster's keys since this node started. */
  hasProvenKeys(url: string): boolean {
    const { consensus } = this.#node.context;
    return consensus
      .status()
      .members.some(({ node, apiAddress }) => apiAddress === url && consensus.problems.hasEverProvenKeys(node));
  }

  /**
   * Runs a task, and repeats it if the node finds its state corrupt meanwhile and restarts to rebuild it.
   *
   * @throws {LockstepError} `corrupt` if the node cannot repair its state.
   */
  async repeatAfterRestart<T>(task: () => Promise<T>): Promise<T> {
    for (;;) {
      const node = this.#getNode();
      const result = task();
      await Promise.allSettled([result]);
      // A running node notices corruption only at its next poll.
      if (this.#getNode()?.context.stateCorruption() !== undefined) await setTimeout(2 * rebuildPollIntervalMs);
      while (!this.isRunning) await setTimeout(rebuildPollIntervalMs);
      this.#requireRepairableState();
      if (this.#node === node) return await result;
    }
  }

  #requireRepairableState(): void {
    const { failure } = this.#node.context.repair;
    if (failure !== undefined) throw failure;
  }

  /** @throws {LockstepError} `corrupt` if the node cannot repair its state. */
  async checkReadiness(): Promise<'ready' | 'removed' | 'rebuilding' | 'sealed' | 'no-leader'> {
    this.#requireRepairableState();
    const { consensus, sealController, readiness, repair } = this.#node.context;
    if (consensus.membershipStatus() === 'removed') return 'removed';
    if (sealController.isInitialized && sealController.isSealed) return 'sealed';
    if (repair.isRebuilding) return 'rebuilding';
    return (await readiness.check()) ? 'ready' : 'no-leader';
  }

  /**
   * Creates a root token that expires in an hour. Audit lines show it as `up`.
   * The removal of this node ends the tokens that derive from it, including orphan tokens.
   */
  async createRootToken(): Promise<Secret> {
    const { runtime, config } = this.#node.context;
    const nowMs = await runtime.confirmRead(performance.now() + requestDeadlineMs);
    const settings = { displayName: 'up', ttlSeconds: rootTokenTtlSeconds, member: config.node.id };
    return await recordRootToken(runtime, nowMs, settings);
  }

  /**
   * Returns this node's member record with the given addresses, or undefined if it already has them.
   *
   * @throws {LockstepError} `failed-precondition` if they differ and the node has peers, which could not reach it to
   *   agree.
   */
  planAddressChange({ api, grpc, peer }: Advertised): Member | undefined {
    const { consensus, config } = this.#node.context;
    const self = consensus.status().members.find(({ node }) => node === config.node.id);
    if (self === undefined || (self.apiAddress === api && self.grpcAddress === grpc && self.peerAddress === peer))
      return undefined;
    if (this.peerUrls.length === 0) return { ...self, apiAddress: api, grpcAddress: grpc, peerAddress: peer };
    throw new LockstepError(
      'failed-precondition',
      `the other members know this node as ${self.apiAddress}, so its host and port cannot change; start it as before, or replace it with a new node`,
    );
  }

  /** Records the addresses in the member list. The node must be ready. Throws like `planAddressChange`. */
  async advertise(advertised: Advertised): Promise<void> {
    const member = this.planAddressChange(advertised);
    if (member === undefined) return;
    const steps = [{ kind: 'update', node: member.node }] as const;
    await requestMembershipChange(this.#node.context.consensus, { steps, members: [member] });
  }

  /** Returns the PEM certificate of the CA in another cluster's snapshot, once its restore is complete. */
  findRestoredCa(): string | undefined {
    const { context } = this.#node;
    if (!canServeReads(context)) return undefined;
    const state = context.runtime.state(clusterMounts.system);
    const [ca] =
      state.version(clusterCaStorageKey) > context.runtime.rollback.version ? readRetainedClusterCas(state) : [];
    return ca && encodePem('CERTIFICATE', ca.certificate);
  }

  /** Makes the listeners and `ca.pem` follow a change of the cluster CA at once. */
  async reloadCertificates(): Promise<void> {
    await this.#node.reloadCertificates();
  }

  async close(): Promise<void> {
    await this.#getNode()?.close();
  }
}
