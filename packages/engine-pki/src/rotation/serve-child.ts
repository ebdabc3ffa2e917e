// A parent's answers to the mounts that it has a delegation for. Certificates and extensions are DER in base64.
import type { DelegatedRequest } from '@lockstep/contract/delegation';
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { durationField, listField, parseFields, textField } from '@lockstep/contract/fields';
import { filterYielding, mapYielding } from '@lockstep/contract/work-budget';
import { isMisdated } from '@lockstep/x509/ca-time';
import { encode } from '@lockstep/x509/der';
import { csrPemLengthMax } from '@lockstep/x509/limits';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { addRevocationEvents } from '../events/certificate-events.ts';
import { certificateCodec, type Delegation, type PkiFact } from '../facts.generated.ts';
import { formatIsoTime } from '../iso-time.ts';
import { buildCaExtensions, buildCaSubjectAndSans } from '../issuers/ca-certificate.ts';
import { findParentIssuers, type IssuerEntry, loadIssuers } from '../issuers/issuer-chains.ts';
import { findIssuer, findIssuerById, requireSigningIssuer } from '../issuers/load-issuer.ts';
import { buildCaRevocationFact } from '../issuers/revoke-issuer.ts';
import { inheritPathLength, signIntermediate } from '../issuers/sign-intermediate.ts';
import { findAnchoredIds, isRoot, listTrustAnchors } from '../issuers/trust-anchors.ts';
import { certificateStorageKey } from '../keys.ts';
import { issuersPerMountMax, pemBundleLengthMax } from '../limits.ts';
import { reportRevokedIssuers, revokeIssuers } from '../revocation/revoked-issuers.ts';
import { findDelegation, type NamedDelegation, toSigningParams } from './delegations.ts';
import type { ParentIssuers } from './parent-issuers.ts';
import { isMisdatedIssuer, readRewoundRotationState, readRotationConfig } from './records.ts';

/** Maximum number of a parent's certificates that a child copies. */
export const parentCertificatesMax = 64;

/** What the parent would sign. */
export type DelegationTerms = {
  readonly maxTtlSeconds: number;
  readonly extensions: readonly string[];
  /** Expiry of the parent's default issuer. */
  readonly notAfterMs: number;
  readonly isRotating: boolean;
  /** The type and size of the parent's key. */
  readonly key: { readonly type: string; readonly bits: number };
};

export async function handleChildRequest(
  call: Call,
  { path, data, child }: DelegatedRequest & { readonly child: string },
): Promise<Decision<PkiFact>> {
  // These need no delegation, because they report revocations that the signer records in the same transaction.
  if (path === 'delegation/has-issuers') return await reportRevokedIssuers(call, data);
  if (path === 'delegation/revoke-issuers') return await revokeIssuers(call, data);
  const { certificates, ttl, csr, certificate } = parseFields(requestFields, data).values;
  // Revocations are public, and must reach a child whose delegation was deleted.
  if (path === 'delegation/revoked') return { reply: { data: { revoked: await selectRevoked(call, certificates) } } };
  const found = await findDelegation(call.state, child);
  if (found === undefined)
    throw new LockstepError(
      'failed-precondition',
      `the parent has no delegation for this mount; write one at ${call.mount.path}delegations/NAME`,
    );
  switch (path) {
    case 'delegation/terms':
      return { reply: { data: describeTerms(call, found.delegation) } };
    case 'delegation/issuers':
      return { reply: { data: await describeIssuers(call, certificates) } };
    case 'delegation/sign':
      return await sign(call, found, csr, ttl);
    default:
      assert(path === 'delegation/revoke', 'a child sends only known requests');
      return addRevocationEvents(call.state, await revoke(call, certificate));
  }
}

const requestFields = {
  certificates: listField({
    default: [],
    max: issuersPerMountMax,
    elementMax: pemBundleLengthMax,
    description: "the child's CA certificates",
  }),
  ttl: durationField({ default: 0, description: 'lifetime of the certificate to sign' }),
  csr: textField({ default: '', max: csrPemLengthMax, description: 'the CSR to sign, in PEM' }),
  certificate: textField({ default: '', max: pemBundleLengthMax, description: 'the certificate to revoke' }),
};

const toBase64 = (der: Uint8Array): string => Buffer.from(der).toString('base64');

function describeTerms(call: Call, delegation: Delegation): DelegationTerms {
  const { issuer } = requireParentIssuer(call);
  const params = inheritPathLength(toSigningParams(delegation), issuer);
  const extensions = buildCaExtensions(params, new Uint8Array(20), buildCaSubjectAndSans(params));
  return {
    maxTtlSeconds: delegation.max_ttl,
    extensions: extensions.map((der) => toBase64(encode(der))),
    notAfterMs: issuer.certificate.notAfterMs,
    key: { type: issuer.certificate.publicKey.type, bits: issuer.certificate.publicKey.bits },
    isRotating: readRotationConfig(call.state).isEnabled,
  };
}

function requireParentIssuer(call: Call): IssuerEntry {
  const found = requireSigningIssuer(call.state, 'default');
  const { notBeforeMs, notAfterMs } = found.issuer.certificate;
  if (isMisdated(call, notBeforeMs))
    throw new LockstepError(
      'failed-precondition',
      `the CA of "${call.mount.path}" is not valid before ${formatIsoTime(notBeforeMs)}`,
    );
  if (notAfterMs > call.now + 1000) return found;
  throw new LockstepError(
    'failed-precondition',
    `the CA of "${call.mount.path}" expired at ${formatIsoTime(notAfterMs)}`,
  );
}

async function describeIssuers(call: Call, certificates: readonly string[]): Promise<ParentIssuers> {
  const all = await loadIssuers(call.state);
  const anchors = await listTrustAnchors(all);
  const anchored = await findAnchoredIds(anchors, all);
  // A mount that lacks the root of its own CA cannot tell which certificates are unrelated.
  const hasOwnRoot = anchored.has(findIssuer(call.state, 'default')?.id ?? '');
  const related = hasOwnRoot ? all.filter(({ id }) => anchored.has(id)) : all;
  const select = (entries: readonly IssuerEntry[], isRevoked: boolean): readonly string[] =>
    entries
      .filter((entry) => isRevoked || !isMisdatedIssuer(call, entry))
      .map(({ issuer }) => issuer)
      .filter(
        ({ record, certificate }) =>
          certificate.notAfterMs > call.now && (record.revokedAtMs !== undefined) === isRevoked,
      )
      .toSorted((a, b) => b.certificate.notBeforeMs - a.certificate.notBeforeMs)
      .slice(0, parentCertificatesMax)
      .map(({ record }) => toBase64(record.certificate));
  const examined = await mapYielding(certificates, async (text) => ({
    text,
    ...(await examine(call, all, text, anchored)),
  }));
  return {
    roots: select(anchors, false),
    intermediates: select(await filterYielding(related, (entry) => !isRoot(entry)), false),
    revoked: select(all, true),
    trustEndsMs: Object.fromEntries(
      examined.filter(({ endMs }) => endMs < Infinity).map((one) => [one.text, one.endMs]),
    ),
    revocable: examined.filter(({ revokerId }) => revokerId !== undefined).map(({ text }) => text),
  };
}

/**
 * Returns the certificates that are revoked, or whose signer is. Each SPIFFE login asks, so signatures are verified
 * only if the record of a certificate or of its issuer shows a revocation.
 */
async function selectRevoked(call: Call, certificates: readonly string[]): Promise<readonly string[]> {
  const candidates = certificates.filter((text) => {
    const { serial } = parseCertificate(Buffer.from(text, 'base64'), 'certificate');
    const bytes = call.state.get(certificateStorageKey(serial));
    if (bytes === undefined) return false;
    const { revokedAtMs, issuerId } = certificateCodec.decode(bytes);
    return (revokedAtMs ?? findIssuerById(call.state, issuerId)?.record.revokedAtMs) !== undefined;
  });
  if (candidates.length === 0) return [];
  const all = await loadIssuers(call.state);
  const anchored = await findAnchoredIds(await listTrustAnchors(all), all);
  const revoked = await mapYielding(candidates, async (text) => {
    const { hasSignerKey, endMs } = await examine(call, all, text, anchored);
    // A mount that has only a copy of the signer cannot revoke for it.
    return hasSignerKey && endMs <= call.now ? [text] : [];
  });
  return revoked.flat();
}

interface ChildCertificate {
  readonly certificate: ParsedCertificate;
  readonly hasSignerKey: boolean;
  /** The time at which it or its signer is revoked, or Infinity. */
  readonly endMs: number;
  /** The issuer whose CRL can list it. Undefined if there is none, or the certificate is already revoked. */
  readonly revokerId: string | undefined;
}

/** Finds a certificate's signer by the signature, because the mount may not have stored the certificate. */
async function examine(
  call: Call,
  issuers: readonly IssuerEntry[],
  text: string,
  anchoredIds?: ReadonlySet<string>,
): Promise<ChildCertificate> {
  const certificate = parseCertificate(Buffer.from(text, 'base64'), 'certificate');
  const signers = await findParentIssuers({ id: '', issuer: { certificate } }, issuers);
  if (signers.length === 0) return { certificate, hasSignerKey: false, endMs: Infinity, revokerId: undefined };
  const own = signers.filter(({ issuer }) => issuer.record.keyId !== '');
  const hasSignerKey = own.length > 0;
  const bytes = call.state.get(certificateStorageKey(certificate.serial));
  const stored = bytes === undefined ? undefined : certificateCodec.decode(bytes);
  // An imported revocation has no certificate.
  const isOther = stored !== undefined && stored.certificate.length > 0 && toBase64(stored.certificate) !== text;
  if (!isOther && stored?.revokedAtMs !== undefined)
    return { certificate, hasSignerKey, endMs: Math.min(stored.revokedAtMs, call.now), revokerId: undefined };
  const replaced = readRewoundRotationState(call).taints.filter((taint) => taint.stage === 'replaced');
  // A taint marks only the issuers with a key, and not their cross certificates.
  const marked = hasSignerKey ? own : signers;
  // Anyone can certify a revoked CA's key under another root, which must not hide the revocation.
  const anchored = marked.filter(({ id }) => anchoredIds?.has(id));
  const ends = (anchored.length > 0 ? anchored : marked).map(({ id, issuer }) =>
    issuer.record.revokedAtMs === undefined
      ? (replaced.find(({ issuerId }) => issuerId === id)?.revokeAtMs ?? Infinity)
      : Math.min(issuer.record.revokedAtMs, call.now),
  );
  const revoker = own.find(({ id }) => id === stored?.issuerId) ?? own[0];
  return { certificate, hasSignerKey, endMs: Math.max(...ends), revokerId: isOther ? undefined : revoker?.id };
}

/** Signs a CSR's key with the delegation's subject and constraints. The certificate never outlives its issuer. */
async function sign(
  call: Call,
  { name, delegation }: NamedDelegation,
  csr: string,
  ttlSeconds: number,
): Promise<Decision<PkiFact>> {
  const remainingSeconds = Math.floor((requireParentIssuer(call).issuer.certificate.notAfterMs - call.now) / 1000);
  const ttl = Math.min(ttlSeconds, delegation.max_ttl, remainingSeconds);
  const decision = await signIntermediate(call, { ...toSigningParams(delegation), csr, ttl, format: 'der' });
  // The outage budget needs this record as soon as the mount rotates to an external key.
  const startMs = Math.floor(call.now / 1000) * 1000;
  const certified: PkiFact = { type: 'childCertified', name, startMs, endMs: startMs + ttl * 1000 };
  return { ...decision, facts: [...(decision.facts ?? []), certified] };
}

/**
 * Revokes a certificate, whose key the child holds. Does nothing if another CA has signed it, or it is already revoked.
 */
async function revoke(call: Call, text: string): Promise<Decision<PkiFact>> {
  const { certificate, revokerId } = await examine(call, await loadIssuers(call.state), text);
  if (revokerId === undefined) return { reply: { data: { revoked: false } } };
  return { facts: [buildCaRevocationFact(revokerId, certificate)], reply: { data: { revoked: true } } };
}
