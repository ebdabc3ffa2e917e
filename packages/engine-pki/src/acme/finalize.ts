// Order finalization and certificate download (RFC 8555 §7.4).
import type { Decision } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { unmapIpv4, formatIpAddress } from '@lockstep/x509/general-names';
import { parseHostOrEmail } from '@lockstep/x509/hostnames';
import { csrBytesMax } from '@lockstep/x509/limits';
import { encodePem } from '@lockstep/contract/pem';
import { type VerifiedCsr, verifyCsrDer } from '@lockstep/x509/verify-csr';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { findIssuerById } from '../issuers/load-issuer.ts';
import { decideLeafIssuance } from '../certificates/issue-certificate.ts';
import { buildParsedRole } from '../roles/role-profile.ts';
import { certificateStorageKey } from '../keys.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import type { AcmeResponse, AcmeRequest, StoredAcmeAccount } from './acme-request.ts';
import { decodeBase64Url } from './jws.ts';
import { type OrderWithStatus, identifiersToNames, requireOrder, formatOrder } from './orders.ts';
import { AcmeProblem } from './problem.ts';
import { getMinimumKeyBits } from '../certificates/sign-csr.ts';

/**
 * How long a finalized order is kept. Clients fetch the certificate immediately, and a short retention keeps frequent
 * renewals from filling the mount.
 */
export const finalizedOrderRetentionMs = 3600_000;
/** Maximum characters in a common name that ACME selects from an order (RFC 5280, appendix A, ub-common-name). */
const commonNameLengthMax = 64;

export interface OrderPathParams {
  readonly order_id: string;
}

export async function finalizeOrder(
  request: AcmeRequest,
  account: StoredAcmeAccount,
  { order_id: id }: OrderPathParams,
): Promise<AcmeResponse> {
  const { call, directory, payload = {} } = request;
  const current = requireOrder(request, account, id);
  const { order, status } = current;
  // The order is already finalized. Return it again, because the client may have lost the first response.
  if (status === 'valid') return { body: formatOrder(directory, current) };
  if (status !== 'ready')
    throw new AcmeProblem('orderNotReady', `the order is ${status}: not all identifiers are validated`);
  requireExpiryOutsideStep(call, order.expiresMs);
  const csr = parseCsr(payload['csr']);
  checkCsrNames(csr, order.identifiers);
  const decision = await issueForOrder(request, account, current, csr);
  const fact = decision.facts?.find((each) => each.type === 'certificateIssued');
  if (fact === undefined) throw new Error('invariant broken: an ACME certificate must be stored');
  const done = { ...order, serial: fact.serial, deleteAtMs: call.now + finalizedOrderRetentionMs };
  return {
    headers: { Location: `${directory.url}/order/${id}` },
    body: formatOrder(directory, { id, order: done, status: 'valid' }),
    facts: [...(decision.facts ?? []), { type: 'acmeOrderChanged', id, order: done }],
  };
}

function parseCsr(encoded: unknown): VerifiedCsr {
  const der = decodeBase64Url('csr', encoded);
  try {
    if (der.length > csrBytesMax)
      throw new AcmeProblem('badCSR', `the csr must be at most ${csrBytesMax} bytes of DER`);
    return verifyCsrDer(der);
  } catch (cause) {
    if (cause instanceof LockstepError) throw new AcmeProblem('badCSR', cause.message);
    throw cause;
  }
}

/** Checks that the CSR contains exactly the order's identifiers (RFC 8555 §7.4). */
function checkCsrNames(csr: VerifiedCsr, identifiers: readonly string[]): void {
  if (csr.uris.length > 0 || csr.others.length > 0 || csr.hasUnsupportedNames)
    throw new AcmeProblem('badCSR', 'the csr must contain only DNS and IP SANs');
  const texts = csr.commonName === undefined || csr.commonName === '' ? csr.names : [csr.commonName, ...csr.names];
  const found = new Set(csr.ips.map((ip) => `ip:${formatIpAddress(unmapIpv4(ip))}`));
  for (const text of texts) {
    const isAddress = identifiers.includes(`ip:${text}`);
    found.add(isAddress ? `ip:${text}` : `dns:${parseHostOrEmail(text)?.name ?? text}`);
  }
  if (found.size !== identifiers.length || !identifiers.every((each) => found.has(each)))
    throw new AcmeProblem('badCSR', 'the csr must contain exactly the identifiers of the order');
}

function issueForOrder(
  { call, directory }: AcmeRequest,
  { account }: StoredAcmeAccount,
  { order }: OrderWithStatus,
  csr: VerifiedCsr,
): Promise<Decision<PkiFact>> {
  const { role, issuerRef } = directory;
  const { role: rules } = role.profile;
  const type = csr.publicKey.type;
  if ((rules.key_type !== 'any' && rules.key_type !== type) || csr.publicKey.bits < getMinimumKeyBits(rules, type))
    throw new AcmeProblem(
      'badCSR',
      `the role requires keys of type ${rules.key_type} with at least ${rules.key_bits} bits`,
    );
  // An IP address is not made the common name, because clients take that for a domain.
  const host = identifiersToNames(order.identifiers, undefined).names.find(
    (name) => name.length <= commonNameLengthMax,
  );
  const profile = buildParsedRole({ ...rules, require_cn: false });
  const commonName = csr.commonName === '' ? undefined : csr.commonName;
  const values = { ...defaultValues, role: role.name, ...(issuerRef === undefined ? {} : { issuer_ref: issuerRef }) };
  return decideLeafIssuance(call, { ...role, profile }, values, {
    names: identifiersToNames(order.identifiers, commonName ?? (rules.require_cn ? host : undefined)),
    serialNumber: undefined,
    userIds: [],
    publicKey: csr.publicKey,
    key: undefined,
    links: account.links,
    warnings: [],
  });
}

const defaultValues = {
  common_name: undefined,
  alt_names: [],
  ip_sans: [],
  uri_sans: [],
  other_sans: [],
  exclude_cn_from_sans: false,
  ttl: undefined,
  not_after: undefined,
  not_before: undefined,
  format: 'pem',
  private_key_format: '',
  remove_roots_from_chain: false,
  pkcs12_password: undefined,
  pkcs12_encoder: 'modern2023',
  serial_number: undefined,
  user_ids: [],
} as const;

/**
 * Returns the order's certificate and chain. The root is included only if there is no intermediate, because clients
 * expect at least two certificates.
 */
export function readOrderCertificate(
  request: AcmeRequest,
  account: StoredAcmeAccount,
  { order_id }: OrderPathParams,
): AcmeResponse {
  const { order } = requireOrder(request, account, order_id);
  const stored = request.call.state.get(certificateStorageKey(order.serial));
  if (order.serial === '' || stored === undefined) throw new AcmeProblem('malformed', 'the order has no certificate');
  const { certificate, issuerId } = certificateCodec.decode(stored);
  const chain = findIssuerById(request.call.state, issuerId)?.chain ?? [];
  const intermediates = chain.filter(({ isRoot }) => !isRoot);
  const links = (intermediates.length === 0 ? chain : intermediates).map((link) => link.pem);
  const body = Buffer.from(`${[encodePem('CERTIFICATE', certificate), ...links].join('\n')}\n`);
  return { raw: { contentType: 'application/pem-certificate-chain', body } };
}
