import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { roundToHundredths } from '@lockstep/test/support/histogram';
import { pause, waitUntil } from '@lockstep/test/support/wait';
import type { PlannedHost } from './agent-process.ts';
import { servicesPerGroup } from './enroll-hosts.ts';
import type { Goal, GoalOptions } from './fleet-processes.ts';
import type { MeasuredFleet, PhaseResult } from './phase-figures.ts';
import type { StartCurve } from './start-curve.ts';

/** The events that the benchmark measures. Each method causes one, and waits until the fleet has followed it. */
export class FleetPhases {
  readonly #parts: MeasuredFleet;
  readonly #timeoutMs: number;
  readonly #goals;
  readonly #curve: StartCurve[number][] = [];

  constructor(parts: MeasuredFleet, timeoutMs: number) {
    this.#parts = parts;
    this.#timeoutMs = timeoutMs;
    const { hosts } = parts;
    this.#goals = {
      certificates: ['all_certificates_seconds', 'certified', hosts * servicesPerGroup],
      secrets: ['all_secrets_seconds', 'informed', hosts * servicesPerGroup],
      leases: ['all_leases_seconds', 'leased', hosts],
      subscriptions: ['all_subscribed_seconds', 'subscribed', hosts],
      reports: ['all_reported_seconds', 'started', hosts],
    } as const;
  }

  get curve(): StartCurve {
    return this.#curve;
  }

  async start(hosts: readonly PlannedHost[]): Promise<PhaseResult> {
    const { cluster, fleet } = this.#parts;
    await this.#expectCurrentBundle();
    const connection = { addresses: cluster.nodes.map(({ http }) => http), caFile: cluster.caFile };
    const startedMs = performance.now();
    await fleet.start({ connection, hosts });
    return await this.#reach(Object.values(this.#goals), startedMs, ({ ready }, seconds) => {
      this.#curve.push({ seconds, hosts: ready });
    });
  }

  async rest(seconds: number): Promise<PhaseResult> {
    await pause(seconds * 1_000);
    return { isComplete: true };
  }

  async changeSecret(): Promise<PhaseResult> {
    const startedMs = performance.now();
    await this.#writeSecret(2);
    return await this.#reach([this.#goals.secrets], startedMs);
  }

  async haltRollouts(groups: number, reloads: number): Promise<PhaseResult> {
    await this.#writeSecret(0);
    // The polls count as requests, so they start when the hosts have probably finished.
    await pause(10_000);
    for (let group = 0; group < groups; group++) {
      const path = `sys/services/group-${group}-service-${reloads - 1}/rollout`;
      await waitUntil(async () => (await requestOrThrow(this.#parts.root, ['read', path])).data['state'] === 'halted');
    }
    return { isComplete: true };
  }

  /**
   * The secret changes while the leader's subscribers are disconnected, so they must resume from their positions.
   *
   * @param secondsMin - The phase lasts at least this long, so that it can include the renewal of every SVID.
   */
  async killLeader(secondsMin: number): Promise<PhaseResult> {
    const leader = await this.#parts.cluster.waitForLeader();
    const startedMs = performance.now();
    await leader.process.kill();
    await this.#writeSecret(3);
    const writeSeconds = roundToHundredths((performance.now() - startedMs) / 1_000);
    const { times, isComplete } = await this.#reach([this.#goals.secrets, this.#goals.subscriptions], startedMs);
    await pause(Math.max(0, startedMs + secondsMin * 1_000 - performance.now()));
    return { times: { first_write_seconds: writeSeconds, ...times }, isComplete };
  }

  /** The running nodes replace every SVID. */
  async taint(): Promise<PhaseResult> {
    const { root } = this.#parts;
    const startedMs = performance.now();
    await requestOrThrow(root, ['write', 'spiffe/rotation/taint']);
    await this.#expectCurrentBundle();
    const { times, isComplete } = await this.#reach([this.#goals.certificates], startedMs);
    const { data } = await requestOrThrow(root, ['read', 'spiffe/rotation']);
    return { times: { ...times, reporters: Number(data['reporter_count']) }, isComplete };
  }

  async #reach(goals: readonly Goal[], startedMs: number, onCounts?: GoalOptions['onCounts']): Promise<PhaseResult> {
    const times = await this.#parts.fleet.timeGoals(goals, { startedMs, timeoutMs: this.#timeoutMs, onCounts });
    return { times, isComplete: Object.keys(times).length === goals.length };
  }

  async #writeSecret(version: number): Promise<void> {
    const { root, fleet } = this.#parts;
    // An overloaded cluster may need longer for its election than a client waits.
    const write = async (): Promise<boolean> =>
      (await root.request('write', 'secret/data/fleet', { data: { version } })).kind === 'applied';
    await waitUntil(write, 'the secret is written');
    fleet.expected = { ...fleet.expected, secretVersion: version };
  }

  async #expectCurrentBundle(): Promise<void> {
    const { root, fleet } = this.#parts;
    const { raw = [] } = await requestOrThrow(root, ['read', 'spiffe/trust_bundle/pem']);
    fleet.expected = { ...fleet.expected, bundle: Buffer.from(raw).toString() };
  }
}
