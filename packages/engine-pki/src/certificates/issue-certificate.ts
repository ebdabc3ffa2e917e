import {
  type Call,
  createRouteFactory,
  type Decision,
  type IssuedLeaseOrToken,
  type LeaseGrant,
  type Route,
} from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob, requireGlobCostWithinLimit } from '@lockstep/contract/glob';
import { formatIpAddress } from '@lockstep/x509/general-names';
import { generateKey, type KeyPair, type KeySpec, resolveKeySpec } from '@lockstep/x509/generate-key';
import { type KeyType, keyTypes, type PublicKey } from '@lockstep/x509/public-key';
import * as oids from '@lockstep/x509/oids';
import type { VerifiedCsr } from '@lockstep/x509/verify-csr';
import { generateSerial } from '@lockstep/x509/serials';
import { handOverLinks } from '@lockstep/contract/provenance';
import type { Link } from '@lockstep/contract/provenance.generated';
import {
  issueFields,
  issuerPathFields,
  parseRequestedNames,
  type OutputFormatParams,
  type IssuerPathParams,
  type IssueParams,
  type ValidityParams,
} from './issue-fields.ts';
import { isIssuanceCombinable } from './combinable-issuance.ts';
import { certificateStorageKey } from '../keys.ts';
import { signLeafCertificate } from './leaf.ts';
import {
  type ResolvedIssuer,
  getIssuerUrlExtensions,
  getNameConstraintWarnings,
  requireSigningIssuer,
  getIssuerSigningKey,
} from '../issuers/load-issuer.ts';
import { type RequestedNames, type ValidatedNames, checkNames } from '../roles/name-rules.ts';
import type { PkiFact, Role } from '../facts.generated.ts';
import { issuesWithRole } from '../inventory.ts';
import { expectedIssuerRefFields, withIssuerRefMismatchCheck } from '../issuers/expected-issuer.ts';
import { formatIssuance } from './reply-format.ts';
import { buildRevocationFact } from '../revocation/revoke-certificate.ts';
import { type ResolvedRole, requireRole } from '../roles/role-profile.ts';
import { resolveNameRules } from '../roles/templates.ts';
import { computeLeafValidity, type Validity } from './validity.ts';
import { getWarningsForDroppedCsrFields } from './csr-contents.ts';
import { buildLinkExtensions } from './links.ts';
import { defaultTidyOptions } from '../tidy/tidy-fields.ts';

const route = createRouteFactory<PkiFact>();

export const issueRoutes: readonly Route<PkiFact>[] = [
  route({
    operation: 'write',
    path: 'issue/:role',
    ...issuesWithRole,
    summary: 'Generate a key and certificate',
    fields: { ...issueFields, ...expectedIssuerRefFields },
    onRepeat: 'supersede',
    isCombinable: isIssuanceCombinable,
    handle: withIssuerRefMismatchCheck(issueCertificate),
  }),
  route({
    operation: 'write',
    path: 'issuer/:issuer_ref/issue/:role',
    ...issuesWithRole,
    restrictedBy: ['issue/:role'],
    summary: 'Generate a key and certificate with a specific issuer',
    fields: { ...issueFields, ...issuerPathFields },
    onRepeat: 'supersede',
    handle: issueCertificate,
  }),
];

/**
 * Generates a key and issues a certificate for it. The private key appears only in the reply. A retry with the same
 * idempotency key revokes the previous certificate in the same transaction, so one request never leaves two valid
 * certificates.
 */
export async function issueCertificate(call: Call, values: IssueParams): Promise<Decision<PkiFact>> {
  const role = requireRole(call.state, values.role);
  const { spec, warnings } = selectKeySpec(role.profile.role, values);
  const key = await generateKey(call, spec);
  const request = {
    names: parseRequestedNames(values),
    serialNumber: values.serial_number,
    userIds: values.user_ids,
    publicKey: key.publicKey,
    key,
    warnings,
  };
  const decision = await decideLeafIssuance(call, role, values, request);
  const revocations = revokeCertificatesOfEarlierAttempt(call);
  return { ...decision, facts: [...revocations, ...(decision.facts ?? [])] };
}

/** Returns the role's key type and size. If the role allows any type, uses the request's, which defaults to P-256. */
function selectKeySpec(role: Role, values: IssueParams): { spec: KeySpec; warnings: readonly string[] } {
  if (role.key_type === 'any')
    return { spec: resolveKeySpec(parseKeyType(values.key_type), values.key_bits), warnings: [] };
  const isRequestIgnored =
    (values.key_type !== '' && values.key_type !== role.key_type) ||
    (values.key_bits !== 0 && values.key_bits !== role.key_bits);
  return {
    spec: resolveKeySpec(parseKeyType(role.key_type), role.key_bits),
    warnings: isRequestIgnored ? ['parameters key_type and key_bits ignored as role had specific values'] : [],
  };
}

export function parseKeyType(name: string): KeyType {
  return keyTypes.find((type) => type === name) ?? 'ec';
}

/** Returns facts that revoke the certificates issued by an earlier attempt of this request. */
export function revokeCertificatesOfEarlierAttempt(call: Call): readonly PkiFact[] {
  return (call.supersedes ?? []).flatMap((result) => {
    const serial = result?.['issued'];
    if (typeof serial !== 'string') return [];
    return buildRevocationFact(call.state, serial) ?? [];
  });
}

/** Requested names and key of a leaf certificate. */
export interface LeafRequest {
  readonly names: RequestedNames;
  /** The subject's `serialNumber` attribute. It is unrelated to the certificate's serial number. */
  readonly serialNumber: string | undefined;
  readonly userIds: readonly string[];
  readonly publicKey: PublicKey;
  /** The key pair, if the server generated it. */
  readonly key: KeyPair | undefined;
  /** If set, the reply warns about the parts of this CSR that the certificate omits. */
  readonly csr?: VerifiedCsr;
  /** The provenance of a requester that has no token. By default, the certificate gets that of the caller's token. */
  readonly links?: readonly Link[];
  readonly warnings: readonly string[];
}

const roleControlledExtensions = [oids.subjectAltName, oids.keyUsage, oids.extendedKeyUsage, oids.basicConstraints];

/** Requested validity, output format and issuer. */
type LeafOptions = ValidityParams & OutputFormatParams & IssuerPathParams;

/**
 * Validates a request against its role and signs the certificate. Returns the facts to record and the reply. Shared by
 * `issue` and `sign`.
 */
export async function decideLeafIssuance(
  call: Call,
  resolvedRole: ResolvedRole,
  values: LeafOptions,
  request: LeafRequest,
): Promise<Decision<PkiFact>> {
  const { profile } = resolvedRole;
  const { role } = profile;
  const { signer, names, serialNumber, userIds, validity } = validateLeafRequest(call, resolvedRole, values, request);
  const { issuer } = signer;

  const serialBytes = generateSerial(call.random);
  const links = request.links ?? handOverLinks(call);
  const provenance = { serial: serialBytes.toString('hex'), names: listCommonNameAndSans(names), links };
  const certificate = await signLeafCertificate(call, {
    issuer,
    signingKey: getIssuerSigningKey(call, issuer),
    profile,
    urlExtensions: getIssuerUrlExtensions(call.state, signer, serialBytes),
    linkExtensions: buildLinkExtensions(call, provenance, request.publicKey.spki),
    names,
    serialNumber,
    userIds,
    notBeforeMs: validity.notBeforeMs,
    notAfterMs: validity.notAfterMs,
    publicKey: request.publicKey,
    serial: serialBytes,
  });

  const csrWarnings =
    request.csr === undefined ? [] : getWarningsForDroppedCsrFields(request.csr, certificate, roleControlledExtensions);
  const decision = buildIssuanceDecision(
    {
      certificate,
      ...provenance,
      signer,
      validity: { ...validity, warnings: [...request.warnings, ...csrWarnings, ...validity.warnings] },
      key: request.key,
      role: resolvedRole.name,
      isStored: !role.no_store,
      isLeased: role.generate_lease && !role.no_store,
    },
    values,
  );
  return withServiceDeletionTimer(call, decision);
}

type LeafSubject = Pick<LeafRequest, 'names' | 'links' | 'serialNumber' | 'userIds'>;

/** The parts of a subject that the role allows. */
interface ValidatedSubject extends Pick<LeafRequest, 'serialNumber' | 'userIds'> {
  readonly names: ValidatedNames;
}

interface ValidatedLeafRequest extends ValidatedSubject {
  readonly signer: ResolvedIssuer;
  readonly validity: Validity;
}

/** Selects the issuer, and checks the names and the validity period against the role. It signs nothing. */
export function validateLeafRequest(
  call: Call,
  resolvedRole: ResolvedRole,
  values: ValidityParams & IssuerPathParams,
  request: LeafSubject,
): ValidatedLeafRequest {
  const { role } = resolvedRole.profile;
  const signer = requireSigningIssuer(call.state, values.issuer_ref ?? role.issuer_ref);
  const requested = { links: request.links, ttl: values.ttl, notAfter: values.not_after, notBefore: values.not_before };
  return withRoleInErrors(resolvedRole.name, () => ({
    signer,
    ...checkSubject(call, request, resolvedRole),
    validity: computeLeafValidity(call, role, signer.issuer, requested),
  }));
}

/** A signed leaf certificate, with the metadata needed to store and return it. */
export interface SignedLeaf {
  readonly certificate: Buffer;
  /** Serial number in lower-case hex. */
  readonly serial: string;
  readonly signer: ResolvedIssuer;
  readonly validity: Validity;
  readonly key: KeyPair | undefined;
  /** Role name, or `-` if no role was used. */
  readonly role: string;
  readonly isStored: boolean;
  readonly isLeased: boolean;
  readonly names: readonly string[];
  readonly links: readonly Link[];
}

/** Returns the reply for a signed certificate and, if the certificate is stored, the fact that records it. */
export function buildIssuanceDecision(leaf: SignedLeaf, request: OutputFormatParams): Decision<PkiFact> {
  const { certificate, serial, signer, validity, role, names, links } = leaf;
  const { notAfterMs } = validity;
  const warnings = [...validity.warnings, ...getNameConstraintWarnings(signer.issuer, certificate)];
  const data = formatIssuance({ certificate, serial, ...validity, issuer: signer.issuer, key: leaf.key }, request);
  const reply = warnings.length === 0 ? { data } : { data, warnings };
  if (!leaf.isStored) return { isUntracked: true, reply };
  const notAfterSeconds = notAfterMs / 1000;
  return {
    isCheapToApply: true,
    facts: [
      { type: 'certificateIssued', serial, issuerId: signer.id, notAfterSeconds, certificate, role, names, links },
    ],
    expects: [{ kind: 'absent', key: certificateStorageKey(serial) }],
    ...(leaf.isLeased ? { lease: buildLease(leaf) } : {}),
    reply,
  };
}

/** Builds a non-renewable lease that expires with the certificate. */
function buildLease({ serial, validity }: SignedLeaf): LeaseGrant {
  const ttlSeconds = Math.max(1, Math.ceil((validity.notAfterMs - validity.decidedMs) / 1000));
  return { ttlSeconds, maxTtlSeconds: ttlSeconds, isRenewable: false, payload: Buffer.from(serial, 'hex') };
}

/** Revokes the certificate of a revoked lease. Does nothing if the certificate has expired. */
export function revokeLeasedCertificate(call: Call, { payload }: IssuedLeaseOrToken): Promise<Decision<PkiFact>> {
  const fact = buildRevocationFact(call.state, Buffer.from(payload).toString('hex'));
  // This check uses `call.now` instead of the stable time (docs/design/time.md). A clock that jumps ahead ends every
  // lease, and by the stable time all their certificates would be unexpired, and so be revoked.
  const isUnexpired = fact !== undefined && fact.notAfterSeconds * 1000 > call.now;
  return Promise.resolve({ facts: isUnexpired ? [fact] : [], reply: {} });
}

/** Returns a certificate's distinct common name and SANs, under which it is indexed for search. */
export function listCommonNameAndSans({ commonName, alternatives }: ValidatedNames): readonly string[] {
  const { dns, emails, ips, uris, others } = alternatives;
  const all = [...dns, ...emails, ...ips.map(formatIpAddress), ...uris, ...others.map(({ value }) => value)];
  return [...new Set(commonName === undefined ? all : [commonName, ...all])];
}

function checkSubject(call: Call, request: LeafSubject, { profile }: ResolvedRole): ValidatedSubject {
  const { role } = profile;
  const serialNumber = request.serialNumber === '' ? undefined : request.serialNumber;
  if (serialNumber !== undefined && !role.allowed_serial_numbers.some((pattern) => matchesGlob(pattern, serialNumber)))
    throw new LockstepError('invalid-input', `serial_number ${serialNumber} not allowed by this role`, {
      field: 'serial_number',
    });
  requireGlobCostWithinLimit('user_ids', { patterns: role.allowed_user_ids, texts: request.userIds });
  for (const id of request.userIds) {
    if (!role.allowed_user_ids.some((pattern) => matchesGlob(pattern, id)))
      throw new LockstepError('invalid-input', `user_id ${id} is not allowed by this role`, { field: 'user_ids' });
  }
  return { names: checkNames(request.names, resolveNameRules(call, profile)), serialNumber, userIds: request.userIds };
}

/** Runs a check and appends the role's name to any `LockstepError` that it throws. */
function withRoleInErrors<T>(role: string, check: () => T): T {
  try {
    return check();
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    const field = cause.field === undefined ? {} : { field: cause.field };
    throw new LockstepError(cause.code, `${cause.message} (role "${role}")`, { cause, ...field });
  }
}

/**
 * Adds a timer that deletes the stored certificate after it expires, if the certificate belongs to a service. See
 * `tidy/service-certificates.ts`.
 */
function withServiceDeletionTimer({ caller }: Call, issuance: Decision<PkiFact>): Decision<PkiFact> {
  const { facts = [] } = issuance;
  const [fact] = facts;
  if (fact?.type !== 'certificateIssued' || !fact.role.startsWith('service-')) return issuance;

  // The service NAME has the role `service-NAME` and the policy `service/NAME`. The role's name alone proves nothing,
  // because an ordinary role may have such a name too.
  const servicePolicy = fact.role.replace('service-', 'service/');
  if (caller === undefined || !caller.policies.includes(servicePolicy)) return issuance;

  const untilMs = 1_000 * (fact.notAfterSeconds + defaultTidyOptions.safetySeconds + 1);
  return { ...issuance, facts: [...facts, { type: 'certificateRetained', serial: fact.serial, untilMs }] };
}
