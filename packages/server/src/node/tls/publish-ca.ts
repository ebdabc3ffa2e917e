import { getLocalApiServerUrl, readPodFile } from '@lockstep/net/kubernetes-pod';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { getMemberRegion } from '@lockstep/core/regions/regions';
import { readClusterCa } from '@lockstep/engine-system/cluster-state';
import { clusterCaStorageKey } from '@lockstep/engine-system/keys';
import { sendRequest } from '@lockstep/net/http-client';
import { encodePem, parsePemBlocks } from '@lockstep/contract/pem';
import { clusterMounts } from '@lockstep/storage/mounts';
import { loadCertificates, readTlsFile } from '@lockstep/client/tls-files';
import { caConfigMapWriteIntervalMs, caConfigMapWriteTimeoutMs } from '../../limits.ts';
import { NodeIdentityStore } from '../bootstrap/node-identity.ts';
import type { CaConfigMap, NodeConfig } from '../config/config.ts';
import { canServeReads, type NodeContext } from '../node-context.ts';
import { createBootstrapCaReader } from '../open-members.ts';

/**
 * Interval at which a node checks whether to write the CA certificate to its Kubernetes ConfigMap. A failed write is
 * retried after the same interval.
 */
const caConfigMapWriteRetryMs = 2_000;

/**
 * Keeps the CA certificate in the configured Kubernetes ConfigMap, until `opened` is disposed. Only a leader that has
 * confirmed its quorum writes it, so a pod that starts with an old cluster's disk cannot replace the certificate.
 * A region without the leader has its own ConfigMap, which its nodes write while they are caught up with the leader.
 */
export function startCaConfigMapPublisher(node: NodeContext, opened: AsyncDisposableStack): void {
  const { config, log } = node;
  const target = config.caConfigMap;
  if (target === undefined) return;
  const stopped = new AbortController();
  let dueMs = 0;
  let lastFailure: string | undefined;
  const publishIfDue = async (): Promise<void> => {
    if (performance.now() < dueMs || !isPublisher(node)) return;
    dueMs = performance.now() + caConfigMapWriteIntervalMs;
    try {
      await publishCa(node, target, AbortSignal.any([stopped.signal, AbortSignal.timeout(caConfigMapWriteTimeoutMs)]));
      lastFailure = undefined;
    } catch (error) {
      dueMs = 0;
      const reason = getErrorMessage(error);
      if (reason !== lastFailure && !stopped.signal.aborted)
        log.error('ca-publish-failed', { config_map: target.name, reason });
      lastFailure = reason;
    }
  };
  const timer = setInterval(() => void publishIfDue(), caConfigMapWriteRetryMs).unref();
  opened.defer(() => {
    clearInterval(timer);
    stopped.abort();
  });
}

function isPublisher(node: NodeContext): boolean {
  if (!node.readiness.isCaughtUp || !canServeReads(node)) return false;
  const { id, raft, membership } = node.consensus.status();
  if (raft.role === 'leader') return true;
  const region = getMemberRegion(membership, id);
  return region !== undefined && raft.leader !== undefined && region !== getMemberRegion(membership, raft.leader);
}

/**
 * Sets the key `ca.crt` with a JSON merge patch (RFC 7386). The API server stores nothing if the value is unchanged.
 */
async function publishCa(node: NodeContext, { name, caFile }: CaConfigMap, signal: AbortSignal): Promise<void> {
  const { environment } = node.config;
  const certificates = caFile === undefined ? [getClusterCaCertificate(node)] : readCertificates(caFile);
  const server = getLocalApiServerUrl(environment);
  const [ca, token, namespace] = await Promise.all(
    ['ca.crt', 'token', 'namespace'].map((file) => readPodFile(environment, file)),
  );
  if (server === undefined || ca === undefined || token === undefined || namespace === undefined)
    throw new LockstepError('failed-precondition', 'this node is not in a pod with a mounted service account token');
  const { status } = await sendRequest(new URL(`/api/v1/namespaces/${namespace}/configmaps/${name}`, server), {
    method: 'PATCH',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' },
    body: JSON.stringify({
      data: { 'ca.crt': certificates.map((der) => `${encodePem('CERTIFICATE', der)}\n`).join('') },
    }),
    responseBytesMax: 'headers-only',
    ca,
    signal,
  });
  if (status !== 200)
    throw new LockstepError(
      'unavailable',
      `the API server returned ${status}; the ConfigMap must exist, and the pod's service account must be allowed to patch it`,
    );
}

/**
 * Returns the cluster CA's certificate. Prefers the replicated copy to `ca.pem`, so that an attacker who can write to
 * one node's disk cannot change which CA clients trust.
 */
function getClusterCaCertificate({ runtime, config }: NodeContext): Uint8Array {
  const state = runtime.state(clusterMounts.system);
  const ca = readClusterCa(state) ?? createBootstrapCaReader(config)();
  if (ca === undefined) throw new LockstepError('failed-precondition', 'the cluster has no CA; set ca_file');
  // A restored state has the snapshot's CA until the leader writes this cluster's back.
  if (state.version(clusterCaStorageKey) <= runtime.rollback.version && !isInstalled(config, ca.certificate))
    throw new LockstepError(
      'failed-precondition',
      'the state has the CA of a restored snapshot; if this remains, set ca_file, or run lockstep cluster adopt-ca',
    );
  return ca.certificate;
}

function isInstalled({ advertisedHosts, dataDirectory }: NodeConfig, certificate: Uint8Array): boolean {
  const pem = advertisedHosts && new NodeIdentityStore(dataDirectory).readKeys().authorityPem;
  return pem !== undefined && parsePemBlocks(pem, 'ca.pem').some(({ der }) => Buffer.compare(der, certificate) === 0);
}

/** Reads the certificates of a file as DER. Other blocks, such as a private key, are left out. */
function readCertificates(file: string): readonly Uint8Array[] {
  return parsePemBlocks(loadCertificates(readTlsFile(file)), file).map(({ der }) => der);
}
