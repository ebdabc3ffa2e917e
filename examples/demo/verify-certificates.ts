import { execFile, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '@lockstep/client';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';
import { openClients, toText } from './clients.ts';

/** Certificates in one page of a list, and in one call of openssl. */
const batchSize = 500;
/** Number of certificates that are also read one by one from each node. */
const singleReadCount = 120;

/** Returns a message for each acknowledged certificate that is missing or different on a node. */
export async function findLostCertificates(
  cluster: DevCluster,
  certificates: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  return (await Promise.all(cluster.nodes.map((node) => findLostOnNode(cluster, node, [...certificates])))).flat();
}

async function findLostOnNode(
  cluster: DevCluster,
  node: DevNode,
  certificates: readonly (readonly [serial: string, pem: string])[],
): Promise<readonly string[]> {
  const [http, grpc] = openClients(cluster, [node]);
  const pickClient = (turn: number): Client => (turn % 2 === 0 ? http : grpc);
  const listed = await listCertificates(pickClient);
  const lost = new Set(certificates.filter(([serial, pem]) => listed.get(serial) !== pem.trim()));
  const step = Math.ceil(certificates.length / singleReadCount);
  const reads = certificates
    .filter((_, index) => index % step === 0)
    .map(async (certificate, turn) => {
      const [serial, pem] = certificate;
      const read = await pickClient(turn).request('read', `pki/cert/${serial}`);
      if (read.kind !== 'applied' || toText(read.data['certificate']).trim() !== pem.trim()) lost.add(certificate);
    });
  await Promise.all(reads);
  for (const client of [http, grpc]) client.close();
  return [...lost].map(([serial]) => `certificate ${serial} is missing or differs on ${node.name}`);
}

/** Returns every stored certificate (PEM) by its serial number. */
async function listCertificates(pickClient: (page: number) => Client): Promise<ReadonlyMap<string, string>> {
  const stored = new Map<string, string>();
  for (let page = 0, after = ''; ; page++) {
    const outcome = await pickClient(page).request('list', 'pki/certs/detailed', { limit: batchSize, after });
    if (outcome.kind !== 'applied') throw new Error(`listing certificates failed: ${outcome.message}`);
    for (const [serial, { certificate }] of Object.entries(outcome.data['key_info'] ?? {})) {
      stored.set(serial, toText(certificate).trim());
      after = serial;
    }
    // Every page but the last has a warning that the list is truncated.
    if (outcome.warnings === undefined) return stored;
  }
}

/** Verifies PEM certificates against the CA, using openssl if it is installed and `node:crypto` otherwise. */
export async function verifySignatures(
  caCertificate: string,
  certificates: readonly string[],
): Promise<{ readonly verifier: 'openssl' | 'node'; readonly failures: readonly string[] }> {
  if (spawnSync('openssl', ['version']).status === 0)
    return { verifier: 'openssl', failures: await verifyWithOpenssl(caCertificate, certificates) };
  const issuer = new X509Certificate(caCertificate);
  const failures = certificates
    .map((pem) => new X509Certificate(pem))
    .filter((certificate) => !certificate.checkIssued(issuer) || !certificate.verify(issuer.publicKey))
    .map(({ serialNumber }) => `certificate ${serialNumber} does not verify`);
  return { verifier: 'node', failures };
}

async function verifyWithOpenssl(caCertificate: string, certificates: readonly string[]): Promise<readonly string[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'lockstep-verify-'));
  writeFileSync(join(folder.path, 'ca.pem'), caCertificate);
  const failures: string[] = [];
  let next = 0;
  const verifyBatches = async (): Promise<void> => {
    while (next < certificates.length) {
      const files = certificates.slice(next, next + batchSize).map((pem) => {
        const file = `${next++}.pem`;
        writeFileSync(join(folder.path, file), pem);
        return file;
      });
      // openssl exits with an error unless every certificate is valid.
      await promisify(execFile)('openssl', ['verify', '-CAfile', 'ca.pem', ...files], { cwd: folder.path }).catch(
        (error: { readonly stderr: string }) => failures.push(`openssl: ${error.stderr.slice(0, 200)}`),
      );
    }
  };
  await Promise.all([verifyBatches(), verifyBatches()]);
  return failures;
}
