import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import type { ReplicatedLog } from '../replicated-log.ts';
import { clusterAddressesTtlMs } from '../../limits.ts';

/** The IP addresses of the cluster's members and of this node's network interfaces. They are resolved on demand. */
export class ClusterAddresses {
  readonly #log: Pick<ReplicatedLog, 'listMembers'>;
  /** The last answer for each host. It is used while a name does not resolve. */
  #resolved: ReadonlyMap<string, readonly string[]> = new Map();
  #cached:
    | { readonly hosts: string; readonly atMs: number; readonly addresses: Promise<readonly string[]> }
    | undefined;

  constructor(log: Pick<ReplicatedLog, 'listMembers'>) {
    this.#log = log;
  }

  list(): Promise<readonly string[]> {
    const urls = this.#log
      .listMembers()
      .flatMap((member) => [member.apiAddress, `tcp://${member.peerAddress}`, `tcp://${member.grpcAddress}`]);
    const names = new Set(urls.flatMap((url) => URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, '$1') || []));
    const [hosts, atMs] = [[...names].join(' '), performance.now()];
    if (this.#cached?.hosts !== hosts || atMs - this.#cached.atMs > clusterAddressesTtlMs)
      this.#cached = { hosts, atMs, addresses: this.#resolve([...names]) };
    return this.#cached.addresses;
  }

  async #resolve(names: readonly string[]): Promise<readonly string[]> {
    const resolve = (name: string): Promise<readonly string[]> =>
      lookup(name, { all: true }).then(
        (found) => found.map(({ address }) => address),
        () => this.#resolved.get(name) ?? [],
      );
    const answers = await Promise.all(names.map(async (name) => [name, await resolve(name)] as const));
    this.#resolved = new Map(answers);
    const local = Object.values(networkInterfaces()).flatMap((addresses = []) => addresses);
    return [
      ...answers.flatMap(([, addresses]) => addresses),
      ...local.filter(({ internal }) => !internal).map(({ address }) => address),
    ];
  }
}
