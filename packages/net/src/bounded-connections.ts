import type { Socket } from 'node:net';
import { parseAsIpv6 } from './ip-address.ts';

/**
 * A size-limited set of connections, grouped by source. When the set is full, it closes the least recently active
 * connection of the largest group, so that one source cannot lock out the others.
 */
export class BoundedConnectionSet<Group> {
  readonly #max: number;
  /** Sockets by group and remote address, least recently active first. */
  readonly #groups = new Map<Group, Map<string, Socket>>();
  readonly #groupByRemote = new Map<string, Group>();

  constructor(max: number) {
    this.#max = max;
  }

  get count(): number {
    return this.#groupByRemote.size;
  }

  get hasRoom(): boolean {
    return this.count < this.#max;
  }

  /** Tracks a socket until it closes, evicting another if the set is full. */
  add(socket: Socket, group: Group): void {
    const remote = formatRemoteAddress(socket);
    this.remove(remote);
    if (!this.hasRoom) this.#evictOne();
    this.#insert(remote, socket, group);
    socket.once('close', () => {
      if (this.#find(remote) === socket) this.remove(remote);
    });
  }

  /** Moves a tracked connection to another group, and marks it as recently active. */
  move(remote: string, group: Group): void {
    const socket = this.#find(remote);
    if (socket === undefined) return;
    this.remove(remote);
    this.#insert(remote, socket, group);
  }

  /** Marks a connection as recently active. `remote` comes from `formatRemoteAddress`. */
  touch(remote: string): void {
    const group = this.#groupByRemote.get(remote);
    const members = group === undefined ? undefined : this.#groups.get(group);
    const known = members?.get(remote);
    if (members === undefined || known === undefined) return;
    members.delete(remote);
    members.set(remote, known);
  }

  /** Stops tracking a connection without closing it. */
  remove(remote: string): void {
    const group = this.#groupByRemote.get(remote);
    if (group === undefined) return;
    this.#groupByRemote.delete(remote);
    const members = this.#groups.get(group);
    members?.delete(remote);
    if (members?.size === 0) this.#groups.delete(group);
  }

  closeGroup(group: Group): void {
    for (const socket of this.#groups.get(group)?.values() ?? []) socket.destroy();
  }

  closeAll(): void {
    for (const group of this.#groups.keys()) this.closeGroup(group);
  }

  #find(remote: string): Socket | undefined {
    const group = this.#groupByRemote.get(remote);
    return group === undefined ? undefined : this.#groups.get(group)?.get(remote);
  }

  #insert(remote: string, socket: Socket, group: Group): void {
    this.#groupByRemote.set(remote, group);
    const members = this.#groups.get(group);
    if (members === undefined) this.#groups.set(group, new Map([[remote, socket]]));
    else members.set(remote, socket);
  }

  #evictOne(): void {
    let largest = new Map<string, Socket>();
    for (const members of this.#groups.values()) if (members.size > largest.size) largest = members;
    for (const [remote, oldest] of largest) {
      this.remove(remote);
      oldest.destroy();
      return;
    }
  }
}

/** Returns the remote `address:port`. It is the same for a TLS socket, its TCP socket and its gRPC calls. */
export function formatRemoteAddress(socket: Socket): string {
  return `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`;
}

/** Returns the key for per-source limits: the IPv4 address, or the /64 prefix of an IPv6 address. */
export function getNetworkPrefix({ remoteAddress: address = '' }: Pick<Socket, 'remoteAddress'>): string {
  if (address.startsWith('::ffff:') && address.includes('.')) return address.slice('::ffff:'.length);
  const groups = address.includes(':') ? parseAsIpv6(address)?.parts.slice(0, 4) : undefined;
  return groups?.map((group) => group.toString(16)).join(':') ?? address;
}
