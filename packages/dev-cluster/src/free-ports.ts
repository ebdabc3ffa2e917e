import { createServer } from 'node:net';

const host = '127.0.0.1';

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
