import { randomInt } from 'node:crypto';
import type { ErrorCode, ErrorSubcode } from '../client.ts';
import { EpochTracker } from '../epoch-tracker.ts';
import { waitAtMost } from '../waits.ts';
import { EndpointList, type EndpointOptions, type Protocol } from './endpoint-list.ts';
import { EndpointProber, type ProbeResult, type ReadHealth } from './endpoint-prober.ts';
import type { Endpoint } from './endpoint.ts';
import { heartbeatLifetimeMs, probeIntervalMsMin, probeTimeoutMs, returnDelayMsMax, silenceMsMax } from './limits.ts';
import { MemberRefresher } from './member-refresher.ts';

/** Time for which a failover waits for the probes of one region. */
const failoverWaitMs = 2_000;
/** The same time for DNS, or if all candidates are learned. A firewall may drop the packets to those. */
const optionalWaitMs = 1_000;
/** Time without a response after which a timeout moves requests away from an endpoint, even if it has a heartbeat. */
const slowEndpointMsMax = 60_000;

/**
 * Selects the endpoint of each attempt, and judges endpoints by the results.
 * Whether a request is repeated is the caller's decision.
 *
 * The pool keeps an endpoint until it fails. It then probes the others, those of the same region first, and takes the
 * first that serves. If none does, the configured ones take turns, so a request always has an endpoint. A learned
 * endpoint is taken only after a probe, which has no token, has shown the client's cluster. While the pool uses a
 * learned or fallback endpoint, it periodically probes a preferred one, and returns if that one serves.
 */
export class EndpointPool {
  readonly configured: EndpointList['configured'];
  readonly epochs: EpochTracker;
  readonly members: MemberRefresher = new MemberRefresher(() => this.#refreshMembers());
  readonly #list: EndpointList;
  readonly #prober: EndpointProber;
  readonly #protocol: Protocol;
  readonly #now: () => number;
  readonly #savesMembers: boolean;
  readonly #dropListeners = new Set<(endpoint: Endpoint) => void>();
  /** The endpoints that have failed since the last success. They may pass a probe, so the others are tried first. */
  readonly #failed = new Set<Endpoint>();
  #current: Endpoint;
  /** The last endpoint that was probed because a response was late. */
  #slow: Endpoint | undefined;
  #failover: Promise<void> | undefined;
  #isCheckScheduled = false;
  #returnAtMs = 0;
  #returnCount = 0;
  #isClosed = false;

  /**
   * @param now - A monotonic clock, in milliseconds.
   * @throws {TypeError} If `addresses` is empty, or an address is malformed.
   */
  constructor(
    options: EndpointOptions,
    protocol: Protocol,
    readHealth: ReadHealth,
    now = (): number => performance.now(),
  ) {
    this.#list = new EndpointList(options, protocol, (removed) => {
      for (const listener of this.#dropListeners) listener(removed);
      this.#leave(removed);
    });
    const readIfOpen: ReadHealth = async (...request) => (this.#isClosed ? undefined : await readHealth(...request));
    this.#prober = new EndpointProber(this.#list, readIfOpen, now);
    this.#protocol = protocol;
    this.#now = now;
    this.epochs = options.epochs ?? new EpochTracker();
    this.configured = this.#list.configured;
    [this.#current] = this.configured;
    this.#savesMembers = options.memberStore !== undefined && this.#list.canLearnFrom(this.#current);
  }

  /** The number of endpoints that are known at present. */
  get size(): number {
    return this.#list.all.length;
  }

  /** The endpoint in use. Unlike `select`, this does not wait for a failover. */
  get current(): Endpoint {
    return this.#current;
  }

  /** Returns the endpoint for the next attempt. During a failover, it waits at most `waitMs` for a better one. */
  async select(waitMs = Infinity, signal?: AbortSignal): Promise<Endpoint> {
    if (this.#failover !== undefined) await waitAtMost(this.#failover, waitMs, { ref: true, signal });
    const { isLearned, isFallback, ip } = this.#current;
    if ((isLearned || isFallback || ip !== undefined) && this.#now() >= this.#returnAtMs) void this.#tryToReturn();
    return this.#current;
  }

  /**
   * Makes the first request wait for an endpoint that serves. A short-lived process has no later request to move or to
   * learn from.
   */
  probeFirst(): void {
    this.#startFailover(async () => {
      await waitAtMost(this.#list.resolveNames(), optionalWaitMs);
      if (this.size === 1 && !this.#savesMembers) return this.#current;
      const { all } = this.#list;
      const find = (isFallback: boolean): Promise<Endpoint | undefined> =>
        this.#prober.findServing(
          all.filter((one) => one.isFallback === isFallback),
          probeTimeoutMs,
        );
      const found = (await find(false)) ?? (await find(true));
      if (found !== undefined && this.#savesMembers) this.#learn(found, await this.#prober.probe(found));
      return found ?? all.find(isRespondingConfigured) ?? this.#current;
    });
  }

  /** Judges an endpoint by the result of an attempt. */
  record(endpoint: Endpoint, result: JudgedResult): void {
    const verdict = judge(result);
    if (verdict === 'serving') return this.#recordSuccess(endpoint);
    if (verdict === 'sick' || verdict === 'silent') return this.#eject(endpoint, verdict);
    // An overloaded node refuses new connections but serves the established ones, so those stay.
    // A gRPC channel has only one.
    if (verdict === 'unreachable') endpoint.condition = 'silent';
    if (verdict === 'unreachable' && this.#protocol === 'grpc') void this.#check(endpoint);
    this.#leave(endpoint, verdict === 'suspect' ? this.#check(endpoint) : undefined);
  }

  /**
   * Notes that a subscription at the endpoint has opened or answered a ping, or that a request has had a heartbeat.
   *
   * @param isOpen - False if the subscription has ended instead.
   */
  recordHeartbeat(endpoint: Endpoint, isOpen: boolean): void {
    endpoint.heartbeatAtMs = isOpen ? this.#now() : -Infinity;
  }

  /**
   * Reports whether a subscription should move to the current endpoint, which is slow but has passed a probe.
   * Each waiting request otherwise keeps probing that endpoint, which adds to its load.
   */
  needsHeartbeatElsewhere(subscribed: Endpoint): boolean {
    const slow = this.#slow;
    return slow === this.#current && slow !== subscribed && slow.condition === 'serving' && !this.#hasHeartbeat(slow);
  }

  /**
   * Reports whether a late response means only that the endpoint is busy.
   * A node that fails its health checks ends its subscriptions and heartbeats.
   * Probes and new connections would then add to the load, and so would a retry while the first attempt still runs.
   */
  isKnownHealthy(endpoint: Endpoint): boolean {
    return this.#hasHeartbeat(endpoint) && this.#now() - endpoint.respondedAtMs < slowEndpointMsMax;
  }

  #hasHeartbeat({ condition, heartbeatAtMs }: Endpoint): boolean {
    return condition === 'serving' && this.#now() - heartbeatAtMs < heartbeatLifetimeMs;
  }

  /**
   * A caller that gives up early says nothing about the endpoint.
   * A probe decides, unless another response arrives first.
   */
  recordGiveUp(endpoint: Endpoint): void {
    if (this.#isCheckScheduled) return;
    this.#isCheckScheduled = true;
    setTimeout(() => {
      this.#isCheckScheduled = false;
      void this.checkSilence(endpoint);
    }, probeIntervalMsMin).unref();
  }

  /**
   * Probes the endpoint of a request that has no response, unless it has recently served another or has a heartbeat.
   *
   * @returns True if the endpoint is ejected, and another one serves.
   */
  async checkSilence(endpoint: Endpoint): Promise<boolean> {
    if (this.#now() - endpoint.respondedAtMs < silenceMsMax / 2 || this.#hasHeartbeat(endpoint)) return false;
    await this.#check(endpoint);
    this.#slow = endpoint;
    await this.#failover;
    return endpoint.condition !== 'serving' && this.#current.condition === 'serving';
  }

  /** Calls `listener` when an endpoint's connections must no longer be used. Returns a function that removes it. */
  onDrop(listener: (endpoint: Endpoint) => void): () => void {
    this.#dropListeners.add(listener);
    return () => void this.#dropListeners.delete(listener);
  }

  close(): void {
    this.#isClosed = true;
    this.members.close();
  }

  #recordSuccess(endpoint: Endpoint): void {
    endpoint.respondedAtMs = this.#now();
    endpoint.timedOutAtMs = undefined;
    if (endpoint !== this.#current || this.#failover !== undefined) return;
    endpoint.condition = 'serving';
    if (this.#failed.size > 0) this.#failed.clear();
    if (this.#list.canLearnFrom(endpoint)) this.members.noteRequest();
  }

  async #check(endpoint: Endpoint): Promise<void> {
    const result = await this.#prober.probe(endpoint);
    this.#learn(endpoint, result);
    if (result.condition !== 'serving') this.#eject(endpoint, result.condition);
  }

  async #refreshMembers(): Promise<boolean> {
    const endpoint = this.#current;
    if (!this.#list.canLearnFrom(endpoint)) return true;
    const result = await this.#prober.read(endpoint, true);
    this.#learn(endpoint, result);
    if (result.condition === 'serving') return !this.#list.hasUnprovenMember;
    if (result.condition === 'sick' || result.isForeign === true) this.#eject(endpoint, result.condition);
    else await this.checkSilence(endpoint);
    return false;
  }

  #learn(source: Endpoint, { condition, body }: ProbeResult): void {
    if (!this.#isClosed && this.#list.canLearnFrom(source)) this.#list.learn(source, body, condition === 'serving');
  }

  #eject(endpoint: Endpoint, condition: 'sick' | 'silent'): void {
    endpoint.condition = condition;
    if (this.#now() - endpoint.droppedAtMs >= probeIntervalMsMin) {
      endpoint.droppedAtMs = this.#now();
      for (const listener of this.#dropListeners) listener(endpoint);
    }
    this.#leave(endpoint);
  }

  /** Concurrent failures of one endpoint cause one failover. */
  #leave(endpoint: Endpoint, check?: Promise<void>): void {
    if (endpoint !== this.#current || this.#failover !== undefined) return;
    this.#failed.add(endpoint);
    // The address may now belong to another server, so it gets no request that cannot wait for the probes.
    if (endpoint.isLearned && endpoint.condition === 'silent') [this.#current] = this.configured;
    this.#startFailover(() => this.#findSuccessor(endpoint, check));
  }

  #startFailover(find: () => Promise<Endpoint>): void {
    this.#failover ??= find().then((found) => {
      // Failures within another region must not postpone the return.
      if (!this.#current.isLearned && !this.#current.isFallback) this.#postponeReturn();
      this.#current = found;
      this.#failover = undefined;
      if (found.condition === 'serving' && this.#list.canLearnFrom(found)) this.members.noteRequest();
    });
  }

  async #findSuccessor(failed: Endpoint, check: Promise<void> | undefined): Promise<Endpoint> {
    // With one address, only a failed probe yields other candidates.
    // The next attempt could otherwise hang on the same node.
    if (check !== undefined && this.configured.length === 1) await waitAtMost(check, optionalWaitMs);
    const isEjected = failed.condition !== 'serving';
    if (isEjected) await waitAtMost(this.#list.resolveNames(), optionalWaitMs);
    const { all } = this.#list;
    const others = listAfter(all, failed);
    // A request that fails on a serving node is no reason to bypass a load balancer.
    const learned = isEjected || failed.isLearned ? others.filter(({ isLearned }) => isLearned) : [];
    const candidates = [...others.filter(({ isLearned }) => !isLearned), ...learned];
    const untried = candidates.filter((one) => !this.#failed.has(one));
    const found =
      (await this.#findServing(untried.filter(({ isFallback }) => isFallback === failed.isFallback))) ??
      (await this.#findServing(untried.filter(({ isFallback }) => isFallback !== failed.isFallback)));
    if (found !== undefined) return found;
    this.#failed.clear();
    const tried = candidates.filter((one) => !untried.includes(one));
    if (failed.isLearned && all.includes(failed)) tried.push(failed);
    // These learned endpoints have just been probed. A sick one explains more than a configured one that is gone.
    const sick = (): Endpoint | undefined => [...learned, ...tried].find(({ condition }) => condition === 'sick');
    return (
      (await this.#findServing(tried)) ??
      [...others, failed].find(isRespondingConfigured) ??
      sick() ??
      listAfter(this.configured, failed)[0] ??
      this.configured[0]
    );
  }

  #findServing(candidates: readonly Endpoint[]): Promise<Endpoint | undefined> {
    const isOptional = candidates.every(({ isLearned }) => isLearned);
    return this.#prober.findServing(candidates, isOptional ? optionalWaitMs : failoverWaitMs);
  }

  async #tryToReturn(): Promise<void> {
    this.#postponeReturn();
    await waitAtMost(this.#list.resolveNames(), optionalWaitMs);
    const from = this.#current;
    const rank = ({ isFallback, isLearned }: Endpoint): number => 2 * Number(isFallback) + Number(isLearned);
    const preferred = this.#list.all.filter((one) => rank(one) < rank(from));
    const endpoint = preferred[this.#returnCount++ % preferred.length];
    if (endpoint === undefined) return;
    const { condition, body } = await this.#prober.probe(endpoint);
    if (condition !== 'serving') return this.#eject(endpoint, condition);
    // The address of a replaced node may now belong to another cluster.
    const isForeign = from.isLearned && body['cluster_id'] !== this.#list.clusterId;
    if (!isForeign && from === this.#current) this.#current = endpoint;
  }

  /** The delay is random, so that clients that left together return apart. */
  #postponeReturn(): void {
    this.#returnAtMs = this.#now() + randomInt(returnDelayMsMax / 2, returnDelayMsMax);
  }
}

function isRespondingConfigured({ isLearned, condition }: Endpoint): boolean {
  return !isLearned && condition !== 'silent';
}

/** Returns the other endpoints, starting after `last`. */
function listAfter(endpoints: readonly Endpoint[], last: Endpoint): readonly Endpoint[] {
  // A name's connections have gone to its first IP address.
  const at = endpoints.findIndex((one) => one === last || (last.ip === undefined && one.address === last.address));
  return [...endpoints.slice(at + 1), ...endpoints.slice(0, at + 1)].filter((one) => one !== last);
}

/** The part of an attempt's result that says something about its endpoint. */
export interface JudgedResult {
  readonly kind: 'applied' | 'refused' | 'unknown' | 'not-sent';
  readonly code?: ErrorCode;
  readonly subcode?: ErrorSubcode;
}

/**
 * Every verdict but `serving` moves the next request. `sick` and `silent` also drop the connections.
 * `suspect` does so only if a probe fails, because the cause may be the request or the whole cluster.
 */
type Verdict = Endpoint['condition'] | 'busy' | 'suspect' | 'unreachable';

const verdictsByCode: { readonly [Code in ErrorCode]?: Verdict } = {
  contended: 'busy',
  unavailable: 'suspect',
  'no-leader': 'suspect',
  'deadline-exceeded': 'suspect',
  'outcome-unknown': 'suspect',
  'not-initialized': 'sick',
  sealed: 'sick',
  'disk-full': 'sick',
  corrupt: 'sick',
  internal: 'sick',
};

function judge({ kind, code, subcode }: JudgedResult): Verdict {
  if (kind === 'not-sent') return 'unreachable';
  if (code === undefined) return kind === 'applied' ? 'serving' : 'silent';
  return subcode === 'overloaded' ? 'busy' : (verdictsByCode[code] ?? 'serving');
}
