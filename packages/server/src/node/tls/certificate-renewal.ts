import { randomBytes } from 'node:crypto';
import { readClusterCa } from '@lockstep/engine-system/cluster-state';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import { clusterCaStorageKey } from '@lockstep/engine-system/keys';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { encodePem, parsePemBlocks } from '@lockstep/contract/pem';
import { clusterMounts } from '@lockstep/storage/mounts';
import { issueNodeCertificate } from '../../features/cluster/members/cluster-ca.ts';
import { certificateRenewalIntervalMs } from '../../features/cluster/members/limits.ts';
import { requestDeadlineMs } from '../../limits.ts';
import { logTaskFailure } from '../../telemetry/log.ts';
import { NodeIdentityStore } from '../bootstrap/node-identity.ts';
import { getIssueTime, renewMemberCertificate } from './certificate-issuer.ts';
import { requestRenewal } from './certificate-rpc.ts';
import { findValidityProblem, listHostsNotInCertificate } from '../config/listener-certificate.ts';
import { canServeReads, type NodeContext } from '../node-context.ts';

/** Interval at which a node looks for an adopted CA, and tries to replace an invalid certificate. An operator waits. */
const certificatePollIntervalMs = 2_000;

/**
 * Periodically renews the certificate that the cluster CA issued to this node, and adds the configured names that it
 * lacks. Replaces it when the cluster adopts another CA. Also renews the certificates of sealed peers.
 *
 * @param reload - Makes the listeners read their files. It must not reject.
 * @returns A function that renews the certificate immediately if it needs renewal. It never rejects.
 */
export function startCertificateRenewal(
  node: NodeContext,
  reload: () => Promise<void>,
  opened: AsyncDisposableStack,
): () => Promise<void> {
  node.certificateRequests.open(async (current) => {
    const outcome = await renewMemberCertificate(node, current);
    return outcome.kind === 'renewed' ? outcome.certificate : undefined;
  });
  // A node whose configuration lists the members has the operator's certificates.
  if (node.config.advertisedHosts === undefined) return async () => undefined;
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
  const own = new OwnCertificate(node, reload);
  const renew = (): Promise<void> => follow().then(() => own.renewIfDue());
  const poll = async (): Promise<void> => {
    if (node.readiness.isCaughtUp) await follow();
    if (!own.isValid) await own.renewIfDue();
  };
  const timers = [
    setInterval(() => void run(renew), certificateRenewalIntervalMs).unref(),
    setInterval(() => {
      if (pending === undefined) void run(poll);
    }, certificatePollIntervalMs).unref(),
  ];
  opened.defer(async () => {
    for (const timer of timers) clearInterval(timer);
    await pending;
  });
  if (!own.isValid && node.sealController.isSealed) void run(poll);
  return () => run(renew);
}

/** Renews `node.pem`. An unsealed node signs the certificate itself, and a sealed one asks its peers. */
class OwnCertificate {
  readonly #node: NodeContext;
  readonly #reload: () => Promise<void>;
  readonly #store: NodeIdentityStore;
  #current: ParsedCertificate;
  #problem: { readonly sinceMs: number; isLogged: boolean } | undefined;

  constructor(node: NodeContext, reload: () => Promise<void>) {
    this.#node = node;
    this.#reload = reload;
    this.#store = new NodeIdentityStore(node.config.dataDirectory);
    this.#current = parsePemCertificate(node.config.peer.certPem, 'node.pem');
  }

  /** True if the certificate, as it was last read, is valid by this machine's clock. */
  get isValid(): boolean {
    const nowMs = this.#node.wallMs();
    return this.#current.notBeforeMs <= nowMs && nowMs <= this.#current.notAfterMs;
  }

  async renewIfDue(): Promise<void> {
    const node = this.#node;
    const { certificatePem, authorityPem } = this.#store.readKeys();
    this.#current = parsePemCertificate(certificatePem, 'node.pem');
    // The configuration is on the disk, so only an unsealed node may add its names.
    const names = node.sealController.isSealed ? [] : (node.config.certificateNames ?? []);
    const outcome = await renewMemberCertificate(node, this.#current, listHostsNotInCertificate(certificatePem, names));
    let renewed: Uint8Array | undefined = outcome.kind === 'renewed' ? outcome.certificate : undefined;
    if (outcome.kind === 'unavailable') {
      const issuer = parsePemCertificate(authorityPem, 'ca.pem');
      renewed = await requestRenewal(node.consensus, this.#current, issuer, node.wallMs());
    }
    if (renewed === undefined) return this.#logProblem(certificatePem, outcome.kind === 'unknown-issuer');
    await this.#store.writeCertificate(encodePem('CERTIFICATE', renewed));
    this.#current = parseCertificate(renewed, 'node.pem');
    this.#problem = undefined;
    node.log.info('certificate-renewed', { expires: new Date(this.#current.notAfterMs).toISOString() });
    await this.#reload();
  }

  /** Logs a problem once it has lasted. One that ends during a start or a restore is no failure. */
  #logProblem(certificatePem: string, hasUnknownIssuer: boolean): void {
    const invalidity = findValidityProblem(certificatePem, this.#node.wallMs());
    if (invalidity === undefined && !hasUnknownIssuer) {
      this.#problem = undefined;
      return;
    }
    this.#problem ??= { sinceMs: performance.now(), isLogged: false };
    if (this.#problem.isLogged || performance.now() - this.#problem.sinceMs < certificateRenewalIntervalMs) return;
    this.#problem.isLogged = true;
    const reason = hasUnknownIssuer
      ? 'the cluster has no key for the CA of node.pem; run lockstep cluster adopt-ca, or replace this node'
      : `clients refuse node.pem, because ${invalidity}; start most members, unseal one, and check the clocks`;
    this.#node.log.error('certificate-renewal-failed', { reason });
  }
}

/** Returns a function that replaces `node.pem` and `ca.pem` if the cluster has another CA. */
function createCaFollower(node: NodeContext): () => Promise<void> {
  const { config, runtime, log } = node;
  const store = new NodeIdentityStore(config.dataDirectory);
  let installed: Uint8Array | undefined;
  const findOtherCa = (): ClusterCa | undefined => {
    if (!canServeReads(node)) return undefined;
    const state = runtime.state(clusterMounts.system);
    // A restored state has the snapshot's CA until the leader writes this cluster's back. Nobody has chosen that CA.
    const ca = state.version(clusterCaStorageKey) > runtime.rollback.version ? readClusterCa(state) : undefined;
    installed ??= parsePemCertificate(store.readKeys().authorityPem, 'ca.pem').der;
    return ca === undefined || Buffer.compare(ca.certificate, installed) === 0 ? undefined : ca;
  };
  return async () => {
    if (findOtherCa() === undefined) return;
    // A node that is catching up can see an earlier CA. The read also shows that the peers accept this node's key.
    const clusterMs = await runtime.confirmRead(performance.now() + requestDeadlineMs);
    const ca = findOtherCa();
    if (ca === undefined) return;
    const certificate = issueNodeCertificate(ca, {
      publicKey: parsePemCertificate(config.peer.certPem, 'node.pem').publicKey,
      // This CA did not sign the names in node.pem, so they come from the configuration.
      hosts: [...(config.advertisedHosts ?? []), ...(config.certificateNames ?? [])],
      name: config.node.name,
      ...getIssueTime(node, clusterMs),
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

function parsePemCertificate(pem: string, file: string): ParsedCertificate {
  return parseCertificate(parsePemBlocks(pem, file)[0]?.der ?? new Uint8Array(), file);
}
