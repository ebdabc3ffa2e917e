import { randomUUID } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import type { Runtime } from './runtime/runtime.ts';
import { handleRequest } from './handle-request.ts';

/**
 * Sends a request with an unknown token through a thread's pipeline, which audits and denies it.
 * No client can influence the request or the size of its audit lines. Never rejects.
 *
 * @returns False if the request failed with an internal error.
 */
export async function probePipeline(runtime: Runtime): Promise<boolean> {
  const response = await handleRequest(runtime, {
    operation: 'read',
    // The first route is public, so its handler runs and the limit on unauthenticated audit lines does not apply.
    path: `${runtime.features.worker === undefined ? 'sys/internal/ui/mounts' : 'cubbyhole'}/health-probe`,
    data: {},
    token: Secret.fromText(randomUUID()),
    remoteAddress: '',
    transport: 'http',
    requestId: randomUUID(),
    namespace: undefined,
    idempotencyKey: undefined,
    wrapTtl: undefined,
    deadlineMs: undefined,
    signal: new AbortController().signal,
    isProbe: true,
  }).catch(() => undefined);
  return response !== undefined && (response.kind !== 'error' || response.code !== 'internal');
}
