import { join } from 'node:path';
import type * as library from '@lockstep/client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { Build } from './builds.ts';
import type { WriteTarget } from './write-load.ts';

/**
 * Opens the TypeScript client of each build, over HTTP and over gRPC. The clients have their default settings, so they
 * fail over and repeat a write with its idempotency key. They can only write.
 */
export async function openRetryingClients(
  builds: readonly Build[],
  { nodes, first, rootToken }: TestCluster,
  resources: AsyncDisposableStack,
): Promise<readonly WriteTarget[]> {
  const options = { caFile: first.caFile, token: rootToken };
  const targets: WriteTarget[] = [];
  for (const { name, checkout } of builds) {
    const { openClient, openHttpClient }: typeof library = await import(join(checkout, 'packages/client/src/index.ts'));
    const clients = {
      HTTP: openHttpClient({ ...options, addresses: nodes.map(({ http }) => http) }),
      gRPC: openClient({ ...options, addresses: nodes.map(({ grpc }) => grpc) }),
    };
    for (const [protocol, client] of Object.entries(clients)) {
      resources.defer(() => client.close());
      targets.push(toTarget(`the ${protocol} client of ${name}`, client));
    }
  }
  return targets;
}

function toTarget(name: string, client: Pick<library.Client, 'request'>): WriteTarget {
  const call: WriteTarget['call'] = async (_method, path, options) => {
    // With this check-and-set, a write fails if it is applied twice.
    const outcome = await client.request('write', path, { ...Object(options?.body), options: { cas: 0 } });
    if (outcome.kind === 'applied') return { status: 200, text: '', body: {}, headers: {}, bytes: Buffer.alloc(0) };
    console.error(`${name} has failed to write ${path}:`, outcome);
    throw new Error(`the outcome is ${outcome.kind}`);
  };
  return { name, isRunning: true, call };
}
