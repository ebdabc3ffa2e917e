import type { JsonObject } from '../client.ts';
import { waitAtMost } from '../waits.ts';
import type { EndpointList } from './endpoint-list.ts';
import type { Endpoint } from './endpoint.ts';
import { probeIntervalMsMin, returnDelayMsMax } from './limits.ts';

/** Time that a probe runs alone before the next endpoint is also probed, as for connections in RFC 8305. */
const probeStaggerMs = 250;

export interface HealthResponse {
  readonly status: number;
  readonly body: JsonObject;
}

/**
 * Reads `sys/health` without a token, within `probeTimeoutMs`.
 * Returns undefined if there is no response, or one of an earlier epoch.
 *
 * @param mayWait - True if the request may queue behind others, instead of opening a connection.
 */
export type ReadHealth = (
  endpoint: Endpoint,
  query: JsonObject,
  mayWait: boolean,
) => Promise<HealthResponse | undefined>;

export interface ProbeResult {
  readonly condition: Endpoint['condition'];
  /** True if a learned endpoint has named another cluster. */
  readonly isForeign?: boolean;
  readonly body: JsonObject;
}

/**
 * Asks endpoints whether they serve. Concurrent callers share a probe, and its result counts for `probeIntervalMsMin`.
 */
export class EndpointProber {
  readonly #list: EndpointList;
  readonly #readHealth: ReadHealth;
  readonly #now: () => number;
  readonly #probes = new WeakMap<Endpoint, { readonly result: Promise<ProbeResult>; readonly endedAtMs: number }>();

  constructor(list: EndpointList, readHealth: ReadHealth, now: () => number) {
    this.#list = list;
    this.#readHealth = readHealth;
    this.#now = now;
  }

  /** Updates the endpoint's condition. Never rejects. */
  probe(endpoint: Endpoint): Promise<ProbeResult> {
    const last = this.#probes.get(endpoint);
    if (last !== undefined && this.#now() < last.endedAtMs + probeIntervalMsMin) return last.result;
    const result: Promise<ProbeResult> = this.read(endpoint, false).then((probed) => {
      this.#probes.set(endpoint, { result, endedAtMs: this.#now() });
      endpoint.condition = probed.condition;
      if (probed.condition !== 'silent') endpoint.timedOutAtMs = undefined;
      return probed;
    });
    this.#probes.set(endpoint, { result, endedAtMs: Infinity });
    return result;
  }

  /** Reads an endpoint's health. A learned endpoint that does not name the client's cluster counts as silent. */
  async read(endpoint: Endpoint, mayWait: boolean): Promise<ProbeResult> {
    const query = { ...(this.#list.canLearnFrom(endpoint) && { members: true }), standbyok: true };
    const response = await this.#readHealth(endpoint, query, mayWait).catch(() => undefined);
    if (response === undefined) return { condition: 'silent', body: {} };
    const { status, body } = response;
    if (endpoint.isLearned && body['cluster_id'] !== this.#list.clusterId)
      return { condition: 'silent', body: {}, isForeign: 'cluster_id' in body };
    // A proxy or a quota that refuses the probe says nothing about the node.
    const isRefused = status < 500 && !('initialized' in body);
    return { condition: status === 200 || isRefused ? 'serving' : 'sick', body };
  }

  /**
   * Returns the first candidate that reports within `waitMs` that it serves. The probes start in order, each when the
   * one before has failed or is slow. A candidate that timed out before is only probed for the next call.
   */
  async findServing(candidates: readonly Endpoint[], waitMs: number): Promise<Endpoint | undefined> {
    const isSlow = ({ timedOutAtMs, isLearned }: Endpoint): boolean =>
      timedOutAtMs !== undefined && (isLearned || this.#now() < timedOutAtMs + returnDelayMsMax);
    for (const slow of candidates.filter(isSlow)) void this.probe(slow);
    const waiting = candidates.filter((candidate) => !isSlow(candidate));
    const staggerMs = Math.min(probeStaggerMs, waitMs / 2 / waiting.length);
    const pending = new Map<Endpoint, Promise<Endpoint>>();
    const deadlineMs = performance.now() + waitMs;
    while (waiting.length + pending.size > 0) {
      const next = waiting.shift();
      if (next !== undefined)
        pending.set(
          next,
          this.probe(next).then(() => next),
        );
      const delayMs = waiting.length > 0 ? staggerMs : deadlineMs - performance.now();
      const probed = await waitAtMost(Promise.race(pending.values()), delayMs);
      if (probed?.condition === 'serving') return probed;
      if (probed !== undefined) pending.delete(probed);
      else if (waiting.length === 0) break;
    }
    for (const slow of pending.keys()) {
      slow.condition = 'silent';
      slow.timedOutAtMs = this.#now();
    }
    return undefined;
  }
}
