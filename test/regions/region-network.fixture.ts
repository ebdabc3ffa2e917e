import type { LinkCondition } from '../faults/chaos/half-pipe.ts';
import { PeerNetwork } from '../faults/chaos/peer-network.ts';

export interface Machine {
  readonly name: string;
  readonly region: string;
  /** The loopback address that the machine connects from. */
  readonly source: string;
  /** The address and ports that the machine listens on, behind its proxies. */
  readonly host: string;
  readonly ports: { readonly http: number; readonly peer: number };
}

/** Proxies for each machine's API and peer port. They delay the traffic between regions, and can cut it. */
export class RegionNetwork implements AsyncDisposable {
  readonly #machines: readonly Machine[];
  readonly #proxies: { readonly http: PeerNetwork; readonly peer: PeerNetwork };
  readonly #delay: LinkCondition;
  readonly #isolated = new Set<string>();
  #isCut = false;

  private constructor(machines: readonly Machine[], http: PeerNetwork, peer: PeerNetwork, roundTripMs: number) {
    this.#machines = machines;
    this.#proxies = { http, peer };
    this.#delay = { kind: 'delay', ms: roundTripMs / 2, spreadMs: 0 };
    this.#update();
  }

  static async open(machines: readonly Machine[], roundTripMs: number): Promise<RegionNetwork> {
    const openProxies = (listener: 'http' | 'peer'): Promise<PeerNetwork> =>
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
  getAddress(name: string, listener: 'http' | 'peer'): string {
    return this.#proxies[listener].getProxyAddress(name);
  }

  /** Stops all traffic between regions, without closing a connection. */
  cut(): void {
    this.#isCut = true;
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
    this.#isCut = false;
    this.#isolated.clear();
    this.#update();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(Object.values(this.#proxies).map((proxies) => proxies.close()));
  }

  #update(): void {
    for (const proxies of Object.values(this.#proxies))
      for (const from of this.#machines)
        for (const to of this.#machines) proxies.set(from.name, to.name, this.#getCondition(from, to));
  }

  #getCondition(from: Machine, to: Machine): LinkCondition {
    if (from !== to && (this.#isolated.has(from.name) || this.#isolated.has(to.name))) return { kind: 'cut' };
    if (from.region === to.region) return { kind: 'healthy' };
    return this.#isCut ? { kind: 'cut' } : this.#delay;
  }
}
