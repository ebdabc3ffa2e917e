// Logs in as a service on an enrolled host. The agent's token would not do for a relay, because the agent replaces it
// only shortly before it ends, together with its leases.
import { existsSync } from 'node:fs';
import { RequestError } from '@lockstep/client/request-error';
import type { LoginMethod } from '../login/login-methods.ts';
import { identityTokenTimeoutMs } from '../login/limits.ts';
import { getLoginRole } from '../service/read-definition.ts';
import { loginAudience } from '@lockstep/service/names';

/**
 * Returns the login that the agent itself uses for a service, with a JWT-SVID from the service's socket. The token
 * therefore names the service and the host in the audit log, and ends with a containment of either.
 */
export function createSvidLogin(service: string, socketPath: string): LoginMethod {
  return { method: 'jwt', mount: 'spiffe', role: getLoginRole(service), jwt: () => fetchJwtSvid(socketPath) };
}

/**
 * Calls FetchJWTSVID (SPIFFE Workload API, section 6.2.1).
 *
 * @throws {RequestError} A denial, if the service has no identity on this host. Any other error may be temporary.
 */
async function fetchJwtSvid(socketPath: string): Promise<string> {
  // A stopped agent leaves the socket's file, and a removed service does not.
  if (!existsSync(socketPath))
    throw deny(`${socketPath} does not exist; declare the relay in the service, or add identity: [svid, token]`);
  // gRPC is slow to load, and most runs have no relay.
  const { Client, credentials, Metadata, status } = await import('@grpc/grpc-js');
  const { workloadApi } = await import('../socket/messages.ts');
  const { path, requestSerialize, responseDeserialize } = workloadApi.fetchJwtSvid;
  const client = new Client(`unix:${socketPath}`, credentials.createInsecure(), { 'grpc.enable_http_proxy': 0 });
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const timer = setTimeout(() => reject(new Error('the agent did not answer in time')), identityTokenTimeoutMs);
  client.makeUnaryRequest(
    path,
    requestSerialize,
    responseDeserialize,
    { audience: [loginAudience], spiffeId: '' },
    Metadata.fromHttp2Headers({ 'workload.spiffe.io': 'true' }),
    (error, response) => {
      if (error === null) return resolve(response?.svids[0]?.token ?? '');
      const message = `the agent gave no JWT-SVID (${error.details}); see lockstep agent status`;
      reject(error.code === status.PERMISSION_DENIED ? deny(message) : new Error(message));
    },
  );
  return await promise.finally(() => {
    clearTimeout(timer);
    client.close();
  });
}

const deny = (message: string): RequestError => new RequestError({ kind: 'refused', code: 'denied', message });
