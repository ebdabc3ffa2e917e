import dns, { type LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import type { Address } from '../addresses.ts';

/** Maximum IP addresses that are used of one name. */
const addressesPerNameMax = 16;

/** A destination for requests. Only its pool changes the mutable fields. Times are on the pool's monotonic clock. */
export interface Endpoint {
  /** TLS verifies the host of this address. */
  readonly address: Address;
  readonly isLearned: boolean;
  /** True if the endpoint is in another region. */
  readonly isFallback: boolean;
  /** Set if the endpoint stands for one of several IP addresses of the host. */
  readonly ip: LookupAddress | undefined;
  /** The last result of resolving the host. */
  resolved: readonly LookupAddress[];
  /** `sick` if the endpoint responds but cannot serve, and `silent` if it does not respond. */
  condition: 'serving' | 'sick' | 'silent';
  respondedAtMs: number;
  /** When an open subscription last answered a ping, or a waiting request had a heartbeat. */
  heartbeatAtMs: number;
  droppedAtMs: number;
  /** When a failover last stopped waiting for a probe of this endpoint, unless it has responded since. */
  timedOutAtMs: number | undefined;
}

export function createEndpoint(
  { address, isLearned, isFallback }: Pick<Endpoint, 'address' | 'isLearned' | 'isFallback'>,
  ip?: LookupAddress,
): Endpoint {
  const times = { respondedAtMs: -Infinity, heartbeatAtMs: -Infinity, droppedAtMs: -Infinity, timedOutAtMs: undefined };
  return { address, isLearned, isFallback, ip, resolved: [], condition: 'serving', ...times };
}

/**
 * Returns the IP addresses of an endpoint. The first one stays first while DNS has it, so that a probe reaches the same
 * node as the requests. An endpoint keeps its own IP address while DNS has it or fails.
 * After that, the address may belong to another server.
 */
export async function resolveEndpoint(endpoint: Endpoint): Promise<readonly LookupAddress[]> {
  const { ip: own } = endpoint;
  const found = await new Promise<LookupAddress[]>((resolve, reject) => {
    const options = { all: true, hints: dns.ADDRCONFIG } as const;
    dns.lookup(endpoint.address.host, options, (error, all) => {
      if (error === null) resolve(all);
      else if (own === undefined) reject(error);
      else resolve([own]);
    });
  });
  if (own !== undefined && found.some(({ address }) => address === own.address)) return [own];
  const first = found.filter(({ address }) => address === endpoint.resolved[0]?.address);
  const distinct = new Map([...first, ...found].map((ip) => [ip.address, ip]));
  endpoint.resolved = [...distinct.values()].slice(0, addressesPerNameMax);
  return endpoint.resolved;
}

/** Returns the `lookup` option for the sockets of an endpoint. */
export function createLookup(endpoint: Endpoint): LookupFunction {
  // A socket that fails at once needs a turn of the event loop to get its error listener.
  return (_host, { all }, callback) =>
    void resolveEndpoint(endpoint).then(
      (ips) => setImmediate(() => callback(null, all === true ? [...ips] : (ips[0]?.address ?? ''), ips[0]?.family)),
      (error: Error) => setImmediate(() => callback(error, [])),
    );
}
