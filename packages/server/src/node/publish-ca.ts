import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getLocalApiServerUrl, readPodFile } from '@lockstep/auth/kubernetes/pod';
import { LockstepError } from '@lockstep/contract/errors';
import { sendRequest } from '@lockstep/net/http-client';
import { encodePem, parsePemBlocks } from '@lockstep/x509/pem';
import { caPublishIntervalMs, caPublishRetryMs, caPublishTimeoutMs } from '../limits.ts';
import { NodeIdentityStore } from './bootstrap/node-identity.ts';
import type { CaConfigMap, NodeConfig } from './config.ts';
import type { NodeContext } from './node-context.ts';

/**
 * Keeps the CA certificate in the configured Kubernetes ConfigMap, until `opened` is disposed. Only the leader writes,
 * so a pod with the disk of a former cluster cannot replace the certificate.
 */
export function startCaPublisher(
  { config, consensus, log }: Pick<NodeContext, 'config' | 'consensus' | 'log'>,
  opened: AsyncDisposableStack,
): void {
  const target = config.caConfigMap;
  if (target === undefined) return;
  const stopped = new AbortController();
  let dueMs = 0;
  let lastFailure: string | undefined;
  const publishIfDue = async (): Promise<void> => {
    if (performance.now() < dueMs || consensus.status().raft.role !== 'leader') return;
    dueMs = performance.now() + caPublishIntervalMs;
    try {
      await publishCa(config, target, AbortSignal.any([stopped.signal, AbortSignal.timeout(caPublishTimeoutMs)]));
      lastFailure = undefined;
    } catch (error) {
      dueMs = 0;
      const reason = error instanceof Error ? error.message : String(error);
      if (reason !== lastFailure && !stopped.signal.aborted)
        log.error('ca-publish-failed', { config_map: target.name, reason });
      lastFailure = reason;
    }
  };
  const timer = setInterval(() => void publishIfDue(), caPublishRetryMs).unref();
  opened.defer(() => {
    clearInterval(timer);
    stopped.abort();
  });
}

/** Sets the key `ca.crt` with a JSON merge patch (RFC 7386). The API server stores nothing if the value is unchanged. */
async function publishCa(
  { environment, dataDirectory }: NodeConfig,
  { name, caFile = join(new NodeIdentityStore(dataDirectory).path, 'ca.pem') }: CaConfigMap,
  signal: AbortSignal,
): Promise<void> {
  const server = getLocalApiServerUrl(environment);
  const [ca, token, namespace] = await Promise.all(
    ['ca.crt', 'token', 'namespace'].map((file) => readPodFile(environment, file)),
  );
  if (server === undefined || ca === undefined || token === undefined || namespace === undefined)
    throw new LockstepError('failed-precondition', 'this node is not in a pod with a mounted service account token');
  // Copy only certificates, in case the file also holds a private key.
  const certificates = parsePemBlocks(await readFile(caFile, 'utf8'), caFile)
    .filter(({ label }) => label === 'CERTIFICATE')
    .map(({ der }) => `${encodePem('CERTIFICATE', der)}\n`);
  if (certificates.length === 0) throw new LockstepError('failed-precondition', `${caFile} holds no certificate`);
  const { status } = await sendRequest(new URL(`/api/v1/namespaces/${namespace}/configmaps/${name}`, server), {
    method: 'PATCH',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/merge-patch+json' },
    body: JSON.stringify({ data: { 'ca.crt': certificates.join('') } }),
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
