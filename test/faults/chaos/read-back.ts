import type { Client } from '@lockstep/client/client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { openNodeClient, type Transport, transports } from '../../support/pki-cluster.ts';

/** Certificates per list page. A node needs about 20 ms to read, decrypt and parse one page. */
const pageSize = 500;
/** Number of certificates that are also read individually from each node. */
const singleReads = 120;
const readersPerNode = 12;
/**
 * Request deadline. Generous, so that a node competing with other nodes and openssl for CPU is not reported as losing
 * data.
 */
const deadlineMs = 60_000;

/**
 * Reports acknowledged certificates that are missing or different on any node. List pages alternate between HTTP and
 * gRPC, and a sample of certificates is also read individually.
 */
export async function findLostCertificates(
  cluster: TestCluster,
  certificates: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  const lost = await Promise.all(cluster.nodes.map((node) => findLostOnNode(cluster, node, certificates)));
  return lost.flat();
}

async function findLostOnNode(
  cluster: TestCluster,
  node: TestNode,
  certificates: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  const clients = transports.map((transport) => ({
    transport,
    client: openNodeClient(cluster, node, transport, { deadlineMs }),
  }));
  try {
    const stored = await listStoredCertificates(clients);
    const lost = [...certificates].flatMap(([serial, certificate]) => {
      const found = stored.get(serial);
      if (found?.trim() === certificate.trim()) return [];
      return [`${serial} ${found === undefined ? 'is not' : 'differs'} on ${node.name}`];
    });
    return [...lost, ...(await findFailedReads(clients, sampleEvenly([...certificates], singleReads), node.name))];
  } finally {
    for (const { client } of clients) client.close();
  }
}

type TransportClients = readonly { readonly transport: Transport; readonly client: Client }[];

/** Returns all PEM certificates stored on a node, by serial number. */
async function listStoredCertificates(clients: TransportClients): Promise<ReadonlyMap<string, string>> {
  const stored = new Map<string, string>();
  let after = '';
  for (let page = 0; ; page++) {
    const selected = clients[page % clients.length];
    if (selected === undefined) throw new Error('expected at least one client');
    const outcome = await selected.client.request('list', 'pki/certs/detailed', { limit: pageSize, after });
    if (outcome.kind !== 'applied')
      throw new Error(`listing certificates through ${selected.transport} after "${after}": ${outcome.message}`);
    for (const [serial, details] of Object.entries(outcome.data['key_info'] ?? {})) {
      const certificate = extractCertificate(details);
      if (certificate !== undefined) stored.set(serial, certificate);
    }
    const last = getLastKey(outcome.data['keys']);
    // A page without a truncation warning is the last one.
    if (outcome.warnings === undefined || last === undefined) return stored;
    after = last;
  }
}

function extractCertificate(details: unknown): string | undefined {
  if (typeof details !== 'object' || details === null || !('certificate' in details)) return undefined;
  return typeof details.certificate === 'string' ? details.certificate : undefined;
}

function getLastKey(keys: unknown): string | undefined {
  return Array.isArray(keys) ? keys.at(-1) : undefined;
}

async function findFailedReads(
  clients: TransportClients,
  certificates: readonly (readonly [string, string])[],
  nodeName: string,
): Promise<readonly string[]> {
  const waiting = certificates.entries();
  const lost: string[] = [];
  const read = async (): Promise<void> => {
    for (const [at, [serial, certificate]] of waiting) {
      const outcome = await clients[at % clients.length]?.client.request('read', `pki/cert/${serial}`);
      const found = outcome?.kind === 'applied' ? outcome.data['certificate'] : undefined;
      if (typeof found === 'string' && found.trim() === certificate.trim()) continue;
      lost.push(
        `${serial} ${outcome?.kind === 'refused' ? `is refused (${outcome.message})` : 'differs'} on ${nodeName}`,
      );
    }
  };
  await Promise.all(Array.from({ length: readersPerNode }, read));
  return lost;
}

/** Returns up to `count` evenly spaced items. */
function sampleEvenly<T>(all: readonly T[], count: number): readonly T[] {
  const step = Math.max(1, all.length / count);
  return Array.from({ length: Math.min(count, all.length) }, (_, at) => all[Math.floor(at * step)]).filter(
    (one): one is T => one !== undefined,
  );
}
