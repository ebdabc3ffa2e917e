import { readFileSync } from 'node:fs';
import { checkServerIdentity } from 'node:tls';
import { credentials, makeClientConstructor, Metadata } from '@grpc/grpc-js';
import { getServiceDefinition, loadProtos } from '@lockstep/server/listeners/grpc/protos';
import { waitTimeoutMs } from '../wait.ts';
import type { JsonFields, TestNode } from './test-node.ts';

/**
 * Calls a ClusterService method, and rejects with the gRPC error on failure. Set `trusts` to `anybody` to skip TLS
 * verification for a node that still has a self-signed certificate.
 */
export async function callClusterRpc(
  node: TestNode,
  method: string,
  message: JsonFields,
  trusts: 'cluster' | 'anybody' = 'cluster',
): Promise<JsonFields> {
  const tls =
    trusts === 'cluster'
      ? credentials.createSsl(readFileSync(node.caFile), null, null, {
          checkServerIdentity: (_, certificate) => checkServerIdentity('127.0.0.1', certificate),
        })
      : credentials.createSsl(null, null, null, { rejectUnauthorized: false });
  const service = getServiceDefinition(loadProtos(), 'lockstep.sys.v1.ClusterService');
  const client = new (makeClientConstructor(service, 'ClusterService'))(node.grpc, tls, {
    'grpc.ssl_target_name_override': 'localhost',
  });
  const metadata = new Metadata();
  metadata.set('x-vault-token', node.rootToken);
  const definition = service[method];
  if (definition === undefined) throw new Error(`there is no ${method}`);
  const { path, requestSerialize, responseDeserialize } = definition;
  try {
    return await new Promise((resolve, reject) => {
      const deadline = Date.now() + waitTimeoutMs;
      client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        message,
        metadata,
        { deadline },
        (error, value) => (error === null ? resolve({ ...value }) : reject(error)),
      );
    });
  } finally {
    client.close();
  }
}
