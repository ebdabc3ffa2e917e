// Order finalization and certificate download (RFC 8555 §7.4).
import { type Decision, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { shortestIp, ipText } from '@lockstep/x509/general-names';
import { parseName } from '@lockstep/x509/hostnames';
import { csrBytesMax, rsaBitsMin } from '@lockstep/x509/limits';
import { pem } from '@lockstep/x509/pem';
import { type VerifiedCsr, verifyCsrDer } from '@lockstep/x509/verify-csr';
import { issuerOfId } from '../issuers/load-issuer.ts';
import { decideLeaf } from '../certificates/issue-certificate.ts';
import { certificateKey } from '../keys.ts';
import { commonNameLengthMax } from '../limits.ts';
import { certificateCodec, type PkiFact } from '../facts.generated.ts';
import type { AcmeAnswer, AcmeAsked, KnownAccount } from './acme-request.ts';
import { bytesOf } from './jws.ts';
import { authorizationKey, orderKey } from './keys.ts';
import { finishedOrderKeptMs } from './limits.ts';
import { type KnownOrder, namesOf, orderOf, orderReply } from './orders.ts';
import { AcmeProblem } from './problem.ts';

export interface OrderInPath {
  readonly order_id: string;
}

export function finalizeOrder(asked: AcmeAsked, account: KnownAccount, { order_id: id }: OrderInPath): AcmeAnswer {
  const { call, directory, payload = {} } = asked;
  const known = orderOf(asked, account, id);
  const { order, status } = known;
  // A client that lost the first response may retry.
  if (status === 'valid') return { body: orderReply(directory, known) };
  if (status !== 'ready') throw new AcmeProblem('orderNotReady', `the order is ${status}: not all identifiers are validated`);
  const csr = csrOf(payload['csr']);
  checkNamesOf(csr, order.identifiers);
  const decision = issued(asked, known, csr);
  const fact = decision.facts?.find((each) => each.type === 'certificateIssued');
  if (fact === undefined) throw new Error('invariant broken: an ACME certificate must be stored');
  const done = { ...order, serial: fact.serial, deleteAtMs: call.now + finishedOrderKeptMs };
  return {
    headers: { Location: `${directory.url}/order/${id}` },
    body: orderReply(directory, { id, order: done, status: 'valid' }),
    facts: [...(decision.facts ?? []), { type: 'acmeOrderChanged', id, order: done }],
    expects: [
      ...(decision.expects ?? []),
      unchanged(call.state, orderKey(id)),
      ...order.authorizationIds.map((each) => unchanged(call.state, authorizationKey(each))),
    ],
  };
}

function csrOf(encoded: unknown): VerifiedCsr {
  const der = bytesOf('csr', encoded);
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
function checkNamesOf(csr: VerifiedCsr, identifiers: readonly string[]): void {
  if (csr.uris.length > 0 || csr.others.length > 0)
    throw new AcmeProblem('badCSR', 'the csr must not contain URI or otherName SANs');
  const texts = csr.commonName === undefined || csr.commonName === '' ? csr.names : [csr.commonName, ...csr.names];
  const found = new Set(csr.ips.map((ip) => `ip:${ipText(shortestIp(ip))}`));
  for (const text of texts) {
    const isAddress = identifiers.includes(`ip:${text}`);
    found.add(isAddress ? `ip:${text}` : `dns:${parseName(text)?.name ?? text}`);
  }
  if (found.size !== identifiers.length || !identifiers.every((each) => found.has(each)))
    throw new AcmeProblem('badCSR', 'the csr must contain exactly the identifiers of the order');
}

function issued({ call, directory }: AcmeAsked, { order }: KnownOrder, csr: VerifiedCsr): Decision<PkiFact> {
  const { role, issuerRef } = directory;
  const { role: rules } = role.profile;
  const type = csr.publicKey.type;
  if ((rules.key_type !== 'any' && rules.key_type !== type) || csr.publicKey.bits < leastBits(rules.key_bits, type))
    throw new AcmeProblem(
      'badCSR',
      `the role requires keys of type ${rules.key_type} with at least ${rules.key_bits} bits`,
    );
  const host = order.identifiers
    .map((each) => each.replace(/^\w+:/, ''))
    .find((name) => name.length <= commonNameLengthMax);
  const commonName = csr.commonName === '' ? undefined : csr.commonName;
  const values = { ...plain, role: role.name, ...(issuerRef === undefined ? {} : { issuer_ref: issuerRef }) };
  return decideLeaf(call, role, values, {
    names: namesOf(order.identifiers, commonName ?? (rules.require_cn ? host : undefined)),
    serialNumber: undefined,
    userIds: [],
    publicKey: csr.publicKey,
    key: undefined,
    warnings: [],
  });
}

const leastBits = (bits: number, type: string): number =>
  type === 'rsa' ? Math.max(bits, rsaBitsMin) : type === 'ec' ? bits : 0;

const plain = {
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
  serial_number: undefined,
  user_ids: [],
} as const;

/**
 * Returns the order's certificate and chain. The root is included only if there is no intermediate, because clients
 * expect at least two certificates.
 */
export function readCertificate(asked: AcmeAsked, account: KnownAccount, { order_id }: OrderInPath): AcmeAnswer {
  const { order } = orderOf(asked, account, order_id);
  const stored = asked.call.state.get(certificateKey(order.serial));
  if (order.serial === '' || stored === undefined) throw new AcmeProblem('malformed', 'the order has no certificate');
  const { certificate, issuerId } = certificateCodec.decode(stored);
  const chain = issuerOfId(asked.call.state, issuerId)?.chain ?? [];
  const below = chain.filter(({ isRoot }) => !isRoot);
  const links = (below.length === 0 ? chain : below).map((link) => link.pem);
  const body = Buffer.from(`${[pem('CERTIFICATE', certificate), ...links].join('\n')}\n`);
  return { raw: { contentType: 'application/pem-certificate-chain', body } };
}
