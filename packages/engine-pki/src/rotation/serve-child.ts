// A parent's answers to the mounts that it has a delegation for. Certificates and extensions are DER in base64.
import type { DelegatedRequest } from '@lockstep/contract/delegation';
import type { Call, Decision } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { durationField, listField, parseFields, textField } from '@lockstep/contract/fields';
import { encode } from '@lockstep/x509/der';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { certificateCodec, type Delegation, type PkiFact } from '../facts.generated.ts';
import { formatIsoTime } from '../iso-time.ts';
import { buildCaExtensions, buildCaSubjectAndSans } from '../issuers/ca-certificate.ts';
import { findParentIssuers, type IssuerEntry, loadIssuers } from '../issuers/issuer-chains.ts';
import { findIssuerById, requireSigningIssuer } from '../issuers/load-issuer.ts';
import { buildCaRevocationFact } from '../issuers/revoke-issuer.ts';
import { inheritPathLength, signIntermediate } from '../issuers/sign-intermediate.ts';
import { certificateStorageKey } from '../keys.ts';
import { parentCertificatesMax, pemBundleLengthMax } from '../limits.ts';
import { findDelegation, toSigningParams } from './delegations.ts';
import { readRotationConfig, readRotationProgress } from './records.ts';

/** What the parent would sign. */
export type DelegationTerms = {
  readonly maxTtlSeconds: number;
  readonly extensions: readonly string[];
  /** Expiry of the parent's default issuer. */
  readonly notAfterMs: number;
  readonly isRotating: boolean;
};

/** The parent's unexpired issuers. */
export type ParentIssuers = {
  readonly trusted: readonly string[];
  readonly revoked: readonly string[];
  /** By serial number, the time at which a child's certificate or its signer is revoked. */
  readonly trustEndsMs: { readonly [serial: string]: number };
};

export async function handleChildRequest(
  call: Call,
  { path, data, child }: DelegatedRequest & { readonly child: string },
): Promise<Decision<PkiFact>> {
  const delegation = (await findDelegation(call.state, child))?.delegation;
  if (delegation === undefined)
    throw new LockstepError(
      'failed-precondition',
      `the parent has no delegation for this mount; write one at ${call.mount.path}delegations/NAME`,
    );
  const { serials, ttl, csr, certificate } = parseFields(requestFields, data).values;
  switch (path) {
    case 'delegation/terms':
      return { reply: { data: describeTerms(call, delegation) } };
    case 'delegation/issuers':
      return { reply: { data: await describeIssuers(call, serials) } };
    case 'delegation/sign':
      return await sign(call, delegation, csr, ttl);
    default:
      assert(path === 'delegation/revoke', 'a child sends only known requests');
      return await revoke(call, Buffer.from(certificate, 'base64'));
  }
}

const requestFields = {
  serials: listField({ default: [], description: "serial numbers of the child's issuers" }),
  ttl: durationField({ default: 0, description: 'lifetime of the certificate to sign' }),
  csr: textField({ default: '', description: 'the CSR to sign, in PEM' }),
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
    isRotating: readRotationConfig(call.state).isEnabled,
  };
}

function requireParentIssuer(call: Call): IssuerEntry {
  const found = requireSigningIssuer(call.state, 'default');
  const { notAfterMs } = found.issuer.certificate;
  if (notAfterMs > call.now + 1000) return found;
  throw new LockstepError(
    'failed-precondition',
    `the CA of "${call.mount.path}" expired at ${formatIsoTime(notAfterMs)}`,
  );
}

async function describeIssuers(call: Call, serials: readonly string[]): Promise<ParentIssuers> {
  const issuers = (await loadIssuers(call.state))
    .map(({ issuer }) => issuer)
    .filter(({ certificate }) => certificate.notAfterMs > call.now)
    .toSorted((a, b) => b.certificate.notBeforeMs - a.certificate.notBeforeMs);
  const select = (isRevoked: boolean): readonly string[] =>
    issuers
      .filter(({ record }) => (record.revokedAtMs !== undefined) === isRevoked)
      .slice(0, parentCertificatesMax)
      .map(({ record }) => toBase64(record.certificate));
  const { taints } = readRotationProgress(call.state);
  const ends = serials.flatMap((serial) => {
    const stored = call.state.get(certificateStorageKey(serial));
    if (stored === undefined) return [];
    const { issuerId, revokedAtMs } = certificateCodec.decode(stored);
    const taint = taints.find((one) => one.issuerId === issuerId && one.revokeAtMs > 0);
    const endMs = revokedAtMs ?? findIssuerById(call.state, issuerId)?.record.revokedAtMs ?? taint?.revokeAtMs;
    return endMs === undefined ? [] : [[serial, endMs] as const];
  });
  return { trusted: select(false), revoked: select(true), trustEndsMs: Object.fromEntries(ends) };
}

/** Signs a CSR's key with the delegation's subject and constraints. The certificate never outlives its issuer. */
async function sign(call: Call, delegation: Delegation, csr: string, ttlSeconds: number): Promise<Decision<PkiFact>> {
  const remainingSeconds = Math.floor((requireParentIssuer(call).issuer.certificate.notAfterMs - call.now) / 1000);
  const ttl = Math.min(ttlSeconds, delegation.max_ttl, remainingSeconds);
  return await signIntermediate(call, { ...toSigningParams(delegation), csr, ttl, format: 'der' });
}

/** Revokes a certificate, whose key the child holds. Does nothing if another CA has signed it. */
async function revoke(call: Call, der: Buffer): Promise<Decision<PkiFact>> {
  const certificate = parseCertificate(der, 'certificate');
  const [signer] = await findParentIssuers({ id: '', issuer: { certificate } }, await loadIssuers(call.state));
  if (signer === undefined) return { reply: { data: { revoked: false } } };
  const stored = call.state.get(certificateStorageKey(certificate.serial));
  const issuerId = stored === undefined ? signer.id : certificateCodec.decode(stored).issuerId;
  return { facts: [buildCaRevocationFact(issuerId, certificate)], reply: { data: { revoked: true } } };
}
