import type { LinkCondition } from '../support/cluster/half-pipe.ts';
import { PeerNetwork } from '../support/cluster/peer-network.ts';

export interface Machine {
  readonly name: string;
  readonly region: string;
  /** The loopback address that the machine connects from. */
  readonly source: string;
  /** The address and ports that the machine listens on, behind its proxies. */
  readonly host: string;
  readonly ports: { readonly http: number; readonly peer: number };
}

const listeners = ['http', 'peer'] as const;
type Listener = (typeof listeners)[number];

/** Proxies for each machine's API and peer port. They delay the traffic between regions, and can cut it. */
export class RegionNetwork implements AsyncDisposable {
  readonly #machines: readonly Machine[];
  readonly #proxies: { readonly http: PeerNetwork; readonly peer: PeerNetwork };
  readonly #delay: LinkCondition;
  readonly #isolated = new Set<string>();
  #cutListeners: readonly Listener[] = [];

  private constructor(machines: readonly Machine[], http: PeerNetwork, peer: PeerNetwork, roundTripMs: number) {
    this.#machines = machines;
    this.#proxies = { http, peer };
    this.#delay = { kind: 'delay', ms: roundTripMs / 2, spreadMs: 0 };
    this.#update();
  }

  static async open(machines: readonly Machine[], roundTripMs: number): Promise<RegionNetwork> {
    const openProxies = (listener: Listener): Promise<PeerNetwork> =>
      PeerNetwork.open(
        machines.map(({ name, source, host, ports }) => ({
          name,
          source,
          listenAddress: { host, port: ports[listener] },
        })),
        Math.random,
      );
    return new RegionNetwork(machines, await openProxies('http'), await openProxies('peer'), roundTripMs);
  }

  /** Returns the `host:port` at which other machines reach a listener. It refuses connections from elsewhere. */
  getAddress(name: string, listener: Listener): string {
    return this.#proxies[listener].getProxyAddress(name);
  }

  /** Stops the traffic between regions to exactly these listeners, without closing a connection. */
  cut(only: readonly Listener[] = listeners): void {
    this.#cutListeners = only;
    this.#update();
  }

  /** Stops all traffic of these machines. */
  isolate(...names: readonly string[]): void {
    for (const name of names) this.#isolated.add(name);
    this.#update();
  }

  /** Undoes `isolate` for one machine. */
  reconnect(name: string): void {
    this.#isolated.delete(name);
    this.#update();
  }

  /** Undoes `cut` and `isolate`. The delay remains. */
  heal(): void {
    this.#cutListeners = [];
    this.#isolated.clear();
    this.#update();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Object.values(this.#proxies).map((proxies) => proxies.close()));
  }

  #update(): void {
    for (const listener of listeners)
      for (const from of this.#machines)
        for (const to of this.#machines)
          this.#proxies[listener].set(from.name, to.name, this.#getCondition(from, to, listener));
  }

  #getCondition(from: Machine, to: Machine, listener: Listener): LinkCondition {
    if (from !== to && (this.#isolated.has(from.name) || this.#isolated.has(to.name))) return { kind: 'cut' };
    if (from.region === to.region) return { kind: 'healthy' };
    return this.#cutListeners.includes(listener) ? { kind: 'cut' } : this.#delay;
  }
}
