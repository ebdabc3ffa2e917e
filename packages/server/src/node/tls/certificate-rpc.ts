// A sealed member asks its peers to renew its certificate. The request has the old certificate, and the response has
// the new one or is empty. Neither is secret, and both are signed by the CA, so they need none of the cluster's keys.
import { LockstepError } from '@lockstep/contract/errors';
import type { Consensus } from '@lockstep/core/port';
import { isIssuedBy, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { callReachableMember } from '../../background/member-queries.ts';
import { renewalReadTimeoutMs } from '../../features/cluster/members/limits.ts';

/** Maximum size of a request for a renewal. Fits a certificate whose names have accumulated over several changes. */
const renewalRequestBytesMax = 64 * 1024;

const requestPrefix = Buffer.from('renew-certificate:');

/** Returns the certificate that an unsealed peer has issued in place of `current`, or undefined if none has. */
export async function requestRenewal(
  peers: Pick<Consensus, 'status' | 'callMember'>,
  current: ParsedCertificate,
  issuer: ParsedCertificate,
  localMs: number,
): Promise<Uint8Array | undefined> {
  const { id, reports } = peers.status();
  const data = Buffer.concat([requestPrefix, current.der]);
  const responses = await Promise.all(
    [...reports]
      .filter(([to, { build }]) => to !== id && (build?.supportedVersion ?? 0) >= 15)
      .map(([to]) => callReachableMember(peers, { to, data, timeoutMs: 2 * renewalReadTimeoutMs, isTlsOnly: true })),
  );
  // A peer with a stolen disk can answer too, with an earlier certificate of this node.
  const [latest] = responses
    .flatMap((outcome) => (outcome.kind === 'host' ? (tryParseCertificate(outcome.data) ?? []) : []))
    .filter((one) => Buffer.compare(one.publicKey.spki, current.publicKey.spki) === 0 && isIssuedBy(one, issuer))
    .filter(({ notAfterMs }) => notAfterMs > Math.min(current.notAfterMs, localMs))
    .toSorted((a, b) => b.notAfterMs - a.notAfterMs);
  return latest?.der;
}

/** Answers the peers' requests. It renews nothing until `open` is called. */
export class CertificateRequestHandler {
  readonly #onFault: (error: unknown) => void;
  #renew: ((current: ParsedCertificate) => Promise<Uint8Array | undefined>) | undefined;
  /** One renewal runs at a time, because the sender may have only a member's disk. A refused member asks again. */
  #isBusy = false;

  constructor(onFault: (error: unknown) => void) {
    this.#onFault = onFault;
  }

  open(renew: (current: ParsedCertificate) => Promise<Uint8Array | undefined>): void {
    this.#renew = renew;
  }

  /** Returns false, without calling `done`, if the request is of another kind. */
  tryHandle(request: Uint8Array, done: (response: Uint8Array) => void): boolean {
    if (!requestPrefix.equals(request.subarray(0, requestPrefix.length))) return false;
    void this.#handle(request.subarray(requestPrefix.length)).then((renewed) => done(renewed ?? new Uint8Array()));
    return true;
  }

  async #handle(der: Uint8Array): Promise<Uint8Array | undefined> {
    if (this.#isBusy) return undefined;
    this.#isBusy = true;
    try {
      const current = tryParseCertificate(der);
      return current && (await this.#renew?.(current));
    } catch (error) {
      if (!(error instanceof LockstepError)) this.#onFault(error);
      return undefined;
    } finally {
      this.#isBusy = false;
    }
  }
}

function tryParseCertificate(der: Uint8Array): ParsedCertificate | undefined {
  if (der.length === 0 || der.length > renewalRequestBytesMax) return undefined;
  try {
    return parseCertificate(Buffer.from(der), "the peer's certificate");
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}
