// Finds the Unix user at the other end of a loopback TCP connection, in Linux's table of sockets (proc_net(5)).
import { readFile } from 'node:fs/promises';
import { isIPv4, type Socket } from 'node:net';
import { endianness } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { hasErrorCode } from '../directory/open-directory.ts';

/** The user IDs of open sockets, by their local and remote address in the kernel's notation. */
type Owners = ReadonlyMap<string, number>;

/**
 * Reads the table for all ports of an agent. Any local user can cause reads, so connections share them, and a pause
 * follows each.
 */
export class SocketTable {
  #idle: Promise<unknown> = Promise.resolve();
  #next: Promise<Owners> | undefined;

  /**
   * Returns the user who has opened a connection, or undefined if that user's socket is closed or not on this machine.
   *
   * @param socket - An accepted IPv4 connection, whose `remoteAddress` and `remotePort` nobody has read yet.
   */
  async findPeerUserId(socket: Socket): Promise<number | undefined> {
    const owners = await this.#read();
    // Node.js asks the kernel for the peer only once, and gets none after a reset. An answer after the read therefore
    // shows that the entry belongs to this connection, and not to a later one from the same port.
    const { remoteAddress = '', remotePort = 0, localAddress = '', localPort = 0 } = socket;
    if (!isIPv4(remoteAddress) || !isIPv4(localAddress)) return undefined;
    return owners.get(`${formatEndpoint(remoteAddress, remotePort)} ${formatEndpoint(localAddress, localPort)}`);
  }

  /** Returns the result of a read that starts after this call. */
  #read(): Promise<Owners> {
    this.#next ??= this.#idle.then(() => {
      this.#next = undefined;
      const startedMs = performance.now();
      const reading = readOwners();
      const pause = (): Promise<void> => setTimeout(performance.now() - startedMs);
      this.#idle = reading.then(pause, pause);
      return reading;
    });
    return this.#next;
  }
}

async function readOwners(): Promise<Owners> {
  const ipv4 = await readFile('/proc/net/tcp', 'latin1');
  // Java connects to an IPv4 address from an IPv6 socket.
  const ipv6 = await readFile('/proc/net/tcp6', 'latin1').catch((error: unknown) => {
    if (hasErrorCode(error, 'ENOENT')) return '';
    throw error;
  });
  const mapped = `(?:0{16}${formatAddress('0.0.255.255')})?`;
  // A socket that its process has closed has the inode 0, and may be listed as root's.
  const row = new RegExp(
    `^ *\\d+: ${mapped}(\\w{8}:\\w{4}) ${mapped}(\\w{8}:\\w{4})(?: +\\S+){4} +(\\d+) +\\d+ [1-9]`,
    'gm',
  );
  return new Map(
    Array.from((ipv4 + ipv6).matchAll(row), ([, local, remote, userId]) => [`${local} ${remote}`, Number(userId)]),
  );
}

function formatEndpoint(address: string, port: number): string {
  return `${formatAddress(address)}:${port.toString(16).toUpperCase().padStart(4, '0')}`;
}

/** The kernel prints an address as an integer in the machine's byte order. */
function formatAddress(address: string): string {
  const bytes = Buffer.from(address.split('.').map(Number));
  return (endianness() === 'LE' ? bytes.swap32() : bytes).toString('hex').toUpperCase();
}
