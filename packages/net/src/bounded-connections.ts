import type { Socket } from 'node:net';
import { parseAsIpv6 } from './ip-address.ts';

/**
 * Connections of one kind, at most so many. One more closes another: of the group that has the most, the one that has been silent for
 * longest. So nobody fills a port for others, and who comes and says at once who it is finds room. A connection is known
 * by where it comes from.
 */
export class BoundedConnections<Group> {
  readonly #max: number;
  /** By where it comes from; the longest silent first. */
  readonly #groups = new Map<Group, Map<string, Socket>>();
  readonly #groupOf = new Map<string, Group>();

  constructor(max: number) {
    this.#max = max;
  }

  get count(): number {
    return this.#groupOf.size;
  }

  get hasRoom(): boolean {
    return this.count < this.#max;
  }

  /** Forgets it again when it closes. */
  add(socket: Socket, group: Group): void {
    const remote = remoteOf(socket);
    this.remove(remote);
    if (!this.hasRoom) this.#closeOne();
    this.#groupOf.set(remote, group);
    const members = this.#groups.get(group);
    if (members === undefined) this.#groups.set(group, new Map([[remote, socket]]));
    else members.set(remote, socket);
    socket.once('close', () => {
      if (this.#groups.get(group)?.get(remote) === socket) this.remove(remote);
    });
  }

  /** It said something. `remote` as `remoteOf` has it. */
  heard(remote: string): void {
    const group = this.#groupOf.get(remote);
    const members = group === undefined ? undefined : this.#groups.get(group);
    const known = members?.get(remote);
    if (members === undefined || known === undefined) return;
    members.delete(remote);
    members.set(remote, known);
  }

  /** It is of another kind from now on. */
  remove(remote: string): void {
    const group = this.#groupOf.get(remote);
    if (group === undefined) return;
    this.#groupOf.delete(remote);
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

  #closeOne(): void {
    let largest = new Map<string, Socket>();
    for (const members of this.#groups.values()) if (members.size > largest.size) largest = members;
    for (const [remote, longestSilent] of largest) {
      this.remove(remote);
      longestSilent.destroy();
      return;
    }
  }
}

/** Where a connection comes from: a TLS socket and the one below it say the same, and so does gRPC. */
export function remoteOf(socket: Socket): string {
  return `${socket.remoteAddress ?? 'unknown'}:${socket.remotePort ?? 0}`;
}

/** Whose connection it is, for bounds: an IPv4 address, or the 64 bits of an IPv6 address that one customer gets. */
export function networkOf({ remoteAddress: address = '' }: Pick<Socket, 'remoteAddress'>): string {
  if (address.startsWith('::ffff:') && address.includes('.')) return address.slice('::ffff:'.length);
  const groups = address.includes(':') ? parseAsIpv6(address)?.parts.slice(0, 4) : undefined;
  return groups?.map((group) => group.toString(16)).join(':') ?? address;
}
