import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { AddressDeniedError } from '@lockstep/contract/outbound-network';
import type { ReplicatedLog } from '../replication/replicated-log.ts';

/** How long the resolved addresses of the members are cached. A pod's address changes when it is recreated. */
const clusterAddressesTtlMs = 5_000;

/** The IP addresses of the cluster's members and of this node's network interfaces. They are resolved on demand. */
export class ClusterAddresses {
  readonly #log: Pick<ReplicatedLog, 'listMembers'>;
  readonly #readInterfaces: typeof networkInterfaces;
  /** The last answer for each host. It is used while a name does not resolve. */
  #resolved: ReadonlyMap<string, readonly string[]> = new Map();
  #cached:
    | { readonly hosts: string; readonly atMs: number; readonly addresses: Promise<readonly string[]> }
    | undefined;

  constructor(log: Pick<ReplicatedLog, 'listMembers'>, readInterfaces: typeof networkInterfaces = networkInterfaces) {
    this.#log = log;
    this.#readInterfaces = readInterfaces;
  }

  /** @throws {AddressDeniedError} If the node cannot list its interfaces, because any address could then be its own. */
  list(): Promise<readonly string[]> {
    const urls = this.#log
      .listMembers()
      .flatMap((member) => [member.apiAddress, `tcp://${member.peerAddress}`, `tcp://${member.grpcAddress}`]);
    const names = new Set(urls.flatMap((url) => URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, '$1') || []));
    const hosts = [...names].join(' ');
    const atMs = performance.now();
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
    const local = listInterfaceAddresses(this.#readInterfaces);
    if (local === undefined)
      throw new AddressDeniedError(
        'any address',
        'the node cannot list its network interfaces, so an operator must allow it to use AF_NETLINK',
      );
    return [...answers.flatMap(([, addresses]) => addresses), ...local];
  }
}

/**
 * Returns the addresses of this machine's network interfaces, without loopback.
 * Returns undefined if the system refuses, as systemd does if `RestrictAddressFamilies` omits `AF_NETLINK`.
 */
export function listInterfaceAddresses(
  read: typeof networkInterfaces = networkInterfaces,
): readonly string[] | undefined {
  try {
    const all = Object.values(read()).flatMap((addresses = []) => addresses);
    return all.filter(({ internal }) => !internal).map(({ address }) => address);
  } catch {
    return undefined;
  }
}
