import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

const host = '127.0.0.1';

/**
 * Port ranges for test clusters. They avoid the ephemeral range, where the operating system could reassign a restarting
 * node's port.
 */
const basePorts = { least: 10_000, ranges: 10, width: 2_000, ofOneCluster: 100 } as const;

let offset = randomInt(basePorts.width - basePorts.ofOneCluster);

/**
 * Returns the first port for a new test cluster. Each test worker has its own range, so that it cannot take a port that
 * is briefly free while another worker's node restarts.
 */
export function nextBasePort(): number {
  const { least: min, ranges, width, ofOneCluster: perCluster } = basePorts;
  const range = Number(process.env['VITEST_POOL_ID'] ?? randomInt(ranges)) % ranges;
  offset = (offset + perCluster) % (width - perCluster);
  return min + range * width + offset;
}

/**
 * Picks consecutive HTTP, peer and gRPC ports for each node, with nodes ten ports apart. Replaces a port that is in use
 * with a free one.
 */
export async function pickPorts(
  count: number,
  basePort: number,
): Promise<readonly { readonly http: number; readonly peer: number; readonly grpc: number }[]> {
  const picked: { http: number; peer: number; grpc: number }[] = [];
  for (let node = 0; node < count; node++) {
    const base = basePort + node * 10;
    picked.push({
      http: await findFreePort(base),
      peer: await findFreePort(base + 1),
      grpc: await findFreePort(base + 2),
    });
  }
  return picked;
}

async function findFreePort(port: number): Promise<number> {
  return (await tryListen(port)) ?? (await tryListen(0)) ?? port;
}

function tryListen(port: number): Promise<number | undefined> {
  if (port > 65_535) return Promise.resolve(undefined);
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(undefined));
    server.listen(port, host, () => {
      const address = server.address();
      const found = typeof address === 'object' && address !== null ? address.port : undefined;
      server.close(() => resolve(found));
    });
  });
}
