import { connect, type TLSSocket } from 'node:tls';
import { getErrorMessage, LockstepError } from '@lockstep/contract/errors';
import { isObject } from '@lockstep/contract/fields';
import { getPresentedKeyPin } from '@lockstep/core/peers/peer-pin';
import { sendRequest } from '@lockstep/net/http-client';
import { isIssuedBy, parseCertificate } from '@lockstep/x509/parse-certificate';
import { parseHost } from './hosts.ts';
import { joinTlsServerName } from './join-context.ts';

/** Timeout for one request from a joining node to a member. */
const joinRequestTimeoutMs = 15_000;
/** Maximum size of a join response. Far more than nine member records and two certificates need. */
const joinResponseBytesMax = 1024 * 1024;

export interface JoinHttpResponse {
  readonly status: number;
  readonly body: { readonly [name: string]: unknown };
}

/**
 * Posts JSON to a member. Sends nothing until the server presents a join certificate of the pinned CA.
 * Without a pin, the server is not verified, so the request and response must carry their own authenticated encryption.
 *
 * @throws {LockstepError} `unavailable` if the request fails or times out, or `denied` if the certificate is not
 * trusted.
 */
export async function postWithPinnedCa(
  target: {
    readonly address: string;
    readonly pin: string | undefined;
    readonly path: string;
    readonly token?: string;
  },
  body: object,
): Promise<JoinHttpResponse> {
  const socket = await connectPinned(target);
  try {
    return await post(socket, target, JSON.stringify(body));
  } finally {
    socket.destroy();
  }
}

/** Tests a pinned TLS connection to a member. Returns the error message, or undefined on success. */
export async function findPinnedTlsConnectionError(target: {
  readonly address: string;
  readonly pin: string;
}): Promise<string | undefined> {
  try {
    (await connectPinned(target)).destroy();
    return undefined;
  } catch (error) {
    if (error instanceof LockstepError) return error.message;
    throw error;
  }
}

async function connectPinned({
  address,
  pin,
}: {
  readonly address: string;
  readonly pin: string | undefined;
}): Promise<TLSSocket> {
  const url = new URL(address);
  return await new Promise((resolve, reject) => {
    const socket = connect({
      host: parseHost(url.host),
      port: url.port === '' ? 443 : Number(url.port),
      servername: joinTlsServerName,
      ALPNProtocols: ['http/1.1'],
      minVersion: 'TLSv1.3',
      // The certificate is verified below, against the pinned CA only.
      rejectUnauthorized: false,
      timeout: joinRequestTimeoutMs,
    });
    const fail = (error: Error): void => {
      socket.destroy();
      reject(error);
    };
    socket.once('timeout', () => fail(unavailableError(address, 'the connection timed out')));
    socket.once('error', (error) => fail(unavailableError(address, error.message)));
    socket.once('secureConnect', () => {
      const reason = pin === undefined ? undefined : findTrustError(socket, pin);
      if (reason !== undefined)
        return fail(new LockstepError('denied', `the server at ${address} is not a member of the cluster: ${reason}`));
      const problem = pin === undefined ? undefined : findJoinCertificateProblem(socket);
      if (problem === undefined) resolve(socket);
      else fail(unavailableError(address, problem));
    });
  });
}

/**
 * Refuses a node's own certificate, which a removed node has too. Only an unsealed member can issue one for
 * `joinTlsServerName`. A sealed member is refused as well, so the caller may try again.
 */
function findJoinCertificateProblem(socket: TLSSocket): string | undefined {
  const { subjectaltname: names, valid_to: expiry } = socket.getPeerCertificate();
  if (names !== `DNS:${joinTlsServerName}`) return 'it is sealed or starting, or is no longer a member';
  return Date.parse(expiry) < Date.now() ? 'its certificate has expired; check the clocks' : undefined;
}

function findTrustError(socket: TLSSocket, pin: string): string | undefined {
  const leaf = socket.getPeerCertificate(true);
  const issuer = leaf.issuerCertificate;
  if (leaf.raw === undefined || issuer?.raw === undefined) return 'it did not present a cluster certificate';
  if (getPresentedKeyPin(issuer.raw) !== pin) return 'its certificate was not issued by the CA in the join token';
  try {
    const isSigned = isIssuedBy(parseCertificate(leaf.raw, 'its certificate'), parseCertificate(issuer.raw, 'its CA'));
    return isSigned ? undefined : 'its certificate is not signed by the CA that it presented';
  } catch (error) {
    if (error instanceof LockstepError) return error.message;
    throw error;
  }
}

async function post(
  socket: TLSSocket,
  { address, path, token }: Parameters<typeof postWithPinnedCa>[0],
  text: string,
): Promise<JoinHttpResponse> {
  // Run this timeout handler before the one in `connectPinned`, which would close the socket without an error message.
  socket.prependOnceListener('timeout', () => socket.destroy(new Error('the response timed out')));
  const response = await sendRequest(new URL(`/v1/${path}`, address), {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', ...(token !== undefined && { 'X-Vault-Token': token }) },
    body: text,
    socket,
    // Bounds the whole response, because a server that sends it byte by byte never trips the idle timeout.
    signal: AbortSignal.timeout(2 * joinRequestTimeoutMs),
    responseBytesMax: joinResponseBytesMax,
  }).catch((error: unknown) => {
    throw unavailableError(address, getErrorMessage(error));
  });
  try {
    const body: unknown = JSON.parse(response.body.toString());
    return { status: response.status, body: isObject(body) ? body : {} };
  } catch {
    throw unavailableError(address, `it returned status ${response.status} with a body that is not JSON`);
  }
}

function unavailableError(address: string, reason: string): LockstepError {
  return new LockstepError('unavailable', `the request to the member at ${address} failed: ${reason}`);
}
