import { randomBytes } from 'node:crypto';
import { readClusterCa } from '@lockstep/engine-system/cluster-state';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import { clusterCaStorageKey } from '@lockstep/engine-system/keys';
import { isIssuedBy, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { encodePem, parsePemBlocks } from '@lockstep/x509/pem';
import { clusterMounts } from '@lockstep/storage/mounts';
import { isRenewalDue, issueNodeCertificate } from '../features/cluster/members/cluster-ca.ts';
import { certificateRenewalIntervalMs, clusterCaPollIntervalMs } from '../features/cluster/members/limits.ts';
import { requestDeadlineMs } from '../limits.ts';
import { logTaskFailure } from '../telemetry/log.ts';
import { NodeIdentityStore } from './bootstrap/node-identity.ts';
import { listHostsNotInCertificate } from './listener-certificate.ts';
import { canServeReads, type NodeContext } from './node-context.ts';
import { createBootstrapCaReader } from './open-members.ts';

/**
 * Periodically renews the certificate that the cluster CA issued to this node, and adds the configured names that it
 * lacks. Replaces it when the cluster adopts another CA. The listeners reload it from its file.
 *
 * @returns A function that renews the certificate immediately if it needs renewal. It never rejects.
 */
export function startCertificateRenewal(node: NodeContext, opened: AsyncDisposableStack): () => Promise<void> {
  let pending: Promise<void> | undefined;
  const run = (task: () => Promise<void>): Promise<void> => {
    const next = (pending ?? Promise.resolve())
      .then(task)
      .catch((error: unknown) => logTaskFailure(node.log, 'certificate-renewal-failed', error))
      .finally(() => {
        if (pending === next) pending = undefined;
      });
    pending = next;
    return next;
  };
  const follow = createCaFollower(node);
  const renew = (): Promise<void> => follow().then(() => renewIfDue(node));
  const followIfIdle = (): void => {
    if (pending === undefined && node.readiness.isCaughtUp) void run(follow);
  };
  const timers = [
    setInterval(() => void run(renew), certificateRenewalIntervalMs).unref(),
    setInterval(followIfIdle, clusterCaPollIntervalMs).unref(),
  ];
  opened.defer(async () => {
    for (const timer of timers) clearInterval(timer);
    await pending;
  });
  return () => run(renew);
}

/** Returns a function that replaces `node.pem` and `ca.pem` if the cluster has another CA. */
function createCaFollower(node: NodeContext): () => Promise<void> {
  const { config, runtime, log, wallMs } = node;
  const store = new NodeIdentityStore(config.dataDirectory);
  let installed: Uint8Array | undefined;
  const findOtherCa = (): ClusterCa | undefined => {
    if (config.advertisedHosts === undefined || !canServeReads(node)) return undefined;
    const state = runtime.state(clusterMounts.system);
    // A restored state has the snapshot's CA until the leader writes this cluster's back. Nobody has chosen that CA.
    const ca = state.version(clusterCaStorageKey) > runtime.rollback.version ? readClusterCa(state) : undefined;
    installed ??= parsePemCertificate(store.readKeys().authorityPem, 'ca.pem').der;
    return ca === undefined || Buffer.compare(ca.certificate, installed) === 0 ? undefined : ca;
  };
  return async () => {
    if (findOtherCa() === undefined) return;
    // A node that is catching up can see an earlier CA. The read also shows that the peers accept this node's key.
    await runtime.confirmRead(performance.now() + requestDeadlineMs);
    const ca = findOtherCa();
    if (ca === undefined) return;
    const certificate = issueNodeCertificate(ca, {
      publicKey: parsePemCertificate(config.peer.certPem, 'node.pem').publicKey,
      // This CA did not sign the names in node.pem, so they come from the configuration.
      hosts: [...(config.advertisedHosts ?? []), ...(config.certificateNames ?? [])],
      name: config.node.name,
      nowMs: wallMs(),
      random: randomBytes,
    });
    await store.deleteCaKey();
    await store.writeChain({
      certificatePem: encodePem('CERTIFICATE', certificate),
      authorityPem: encodePem('CERTIFICATE', ca.certificate),
    });
    installed = ca.certificate;
    log.info('cluster-ca-adopted');
  };
}

async function renewIfDue({
  config,
  sealController,
  stateCorruption,
  runtime,
  log,
  wallMs,
}: NodeContext): Promise<void> {
  const store = new NodeIdentityStore(config.dataDirectory);
  if (sealController.isSealed || stateCorruption() !== undefined || store.read() === undefined) return;
  const { certificatePem, authorityPem } = store.readKeys();
  const current = parsePemCertificate(certificatePem, 'node.pem');
  const issuer = parsePemCertificate(authorityPem, 'ca.pem');
  const nowMs = wallMs();
  const missing = listHostsNotInCertificate(certificatePem, config.certificateNames ?? []);
  if (missing.length === 0 && !isRenewalDue(current, issuer, nowMs)) return;
  // Sign only with the CA whose certificate is in ca.pem, because that is the CA that clients trust.
  const ca = [readClusterCa(runtime.state(clusterMounts.system)), createBootstrapCaReader(config)()].find(
    (candidate) => candidate !== undefined && Buffer.compare(candidate.certificate, issuer.der) === 0,
  );
  // Renew only a certificate that the cluster CA signed. The new certificate copies the old one's key and names, so an
  // attacker who can write to the disk could otherwise obtain a certificate for any name.
  if (ca === undefined || !isIssuedBy(current, issuer)) {
    const problem = ca === undefined ? 'the cluster has no key for ca.pem' : 'the cluster CA did not issue node.pem';
    log.error('certificate-renewal-failed', { reason: `${problem}; remove this node and add it again` });
    return;
  }
  // Keep the same key, because peers identify this node by the hash of its public key.
  const { publicKey } = current;
  const hosts = [...current.names, ...missing];
  const renewed = issueNodeCertificate(ca, { publicKey, hosts, name: config.node.name, nowMs, random: randomBytes });
  await store.writeCertificate(encodePem('CERTIFICATE', renewed));
  log.info('certificate-renewed');
}

function parsePemCertificate(pem: string, file: string): ParsedCertificate {
  return parseCertificate(parsePemBlocks(pem, file)[0]?.der ?? new Uint8Array(), file);
}
