import { randomBytes } from 'node:crypto';
import { readClusterCa } from '@lockstep/engine-system/cluster-state';
import { isIssuedBy, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { encodePem, parsePemBlocks } from '@lockstep/x509/pem';
import { clusterMounts } from '@lockstep/storage/mounts';
import { isRenewalDue, issueNodeCertificate } from '../features/cluster/cluster-ca.ts';
import { certificateRenewalIntervalMs } from '../features/cluster/limits.ts';
import { logTaskFailure } from '../telemetry/log.ts';
import { NodeIdentityStore } from './bootstrap/node-identity.ts';
import { listHostsNotInCertificate } from './listener-certificate.ts';
import type { NodeContext } from './node-context.ts';
import { createBootstrapCaReader } from './open-members.ts';

/**
 * Periodically renews the certificate that the cluster CA issued to this node, and adds the configured names that it
 * lacks. The listeners reload it from its file.
 *
 * @returns A function that renews the certificate immediately if it needs renewal. It never rejects.
 */
export function startCertificateRenewal(node: NodeContext, opened: AsyncDisposableStack): () => Promise<void> {
  let pending: Promise<void> | undefined;
  const check = (): Promise<void> => {
    pending ??= renewIfDue(node)
      .catch((error: unknown) => logTaskFailure(node.log, 'certificate-renewal-failed', error))
      .finally(() => {
        pending = undefined;
      });
    return pending;
  };
  const timer = setInterval(() => void check(), certificateRenewalIntervalMs).unref();
  opened.defer(async () => {
    clearInterval(timer);
    await pending;
  });
  return check;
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
