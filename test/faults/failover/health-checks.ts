import assert from 'node:assert/strict';
import { get } from 'node:https';
import { ChannelCredentials, Client } from '@grpc/grpc-js';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { Transport } from '../../support/pki-cluster.ts';
import { type Sampler, startSampler } from './samples.ts';
import { clusterName } from './site.ts';

const timeoutMs = 2_000;
/** An encoded `grpc.health.v1.HealthCheckResponse` with the status SERVING. */
const servingResponse = Buffer.from([8, 1]);

/**
 * Samples a health check. An operation succeeds if the node reports that it does not serve, or with `isSilent` if the
 * check fails.
 */
export function sampleHealth(node: TestNode, transport: Transport, isSilent: boolean): Sampler {
  return startSampler(500, async () => {
    const check = isServing(node, transport);
    assert(!(await (isSilent ? check.catch(() => false) : check)), 'the node reports that it serves');
  });
}

/**
 * Checks on a new connection. Like a kubelet, it accepts any certificate, so the node must report an expired one
 * itself.
 */
export function isServing(node: TestNode, transport: Transport): Promise<boolean> {
  return transport === 'http' ? checkHttp(node) : checkGrpc(node);
}

function checkHttp(node: TestNode): Promise<boolean> {
  const options = { agent: false, rejectUnauthorized: false, signal: AbortSignal.timeout(timeoutMs) };
  return new Promise((resolve, reject) => {
    const url = `${node.http}/v1/sys/health?standbyok=true`;
    get(url, options, (response) => resolve(response.resume().statusCode === 200)).on('error', reject);
  });
}

function checkGrpc(node: TestNode): Promise<boolean> {
  const credentials = ChannelCredentials.createSsl(null, null, null, { rejectUnauthorized: false });
  const options = { 'grpc.ssl_target_name_override': clusterName, 'grpc.use_local_subchannel_pool': 1 };
  const client = new Client(node.grpc, credentials, options);
  const copy = (bytes: Buffer): Buffer => bytes;
  const deadline = Date.now() + timeoutMs;
  return new Promise<boolean>((resolve, reject) => {
    client.makeUnaryRequest(
      '/grpc.health.v1.Health/Check',
      copy,
      copy,
      Buffer.alloc(0),
      { deadline },
      (error, bytes) => (bytes === undefined ? reject(error) : resolve(bytes.equals(servingResponse))),
    );
  }).finally(() => client.close());
}
