import type { Call, Decision, Expect, Held, LeaseGrant } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { matchesGlob, requireMatchable } from '@lockstep/contract/glob';
import { ipText } from '@lockstep/x509/general-names';
import { generateKey, type KeyPair, type KeySpec, keySpec } from '@lockstep/x509/generate-key';
import type { KeyType, PublicKey } from '@lockstep/x509/public-key';
import { drawSerial } from '@lockstep/x509/serials';
import { askedNames, type FormatValues, type IssuerInPath, type IssueValues, type TimeValues } from './issue-fields.ts';
import { certificateKey } from '../keys.ts';
import { issueLeaf } from './leaf.ts';
import { type FoundIssuer, locationsFor, requireSigner, signingKeyOf } from '../issuers/load-issuer.ts';
import { type AskedNames, type CheckedNames, checkNames } from '../roles/name-rules.ts';
import type { PkiFact, Role } from '../facts.generated.ts';
import { issuanceReply, type KeyStoreLock } from './reply-format.ts';
import { revocationFact } from '../revocation/revoke-certificate.ts';
import { type FoundRole, requireRole } from '../roles/role-profile.ts';
import { rulesFor } from '../roles/templates.ts';
import { leafValidity, type Validity } from './validity.ts';

/**
 * Generates a key and issues a certificate for it. The private key appears only in the reply. A retry with the same
 * idempotency key revokes the previous certificate in the same transaction, so one request never leaves two valid
 * certificates.
 */
export async function issueCertificate(call: Call, values: IssueValues): Promise<Decision<PkiFact>> {
  const role = requireRole(call.state, values.role);
  const { spec, warnings } = issuedKey(role.profile.role, values);
  const key = await generateKey(call, spec);
  const asked = {
    names: askedNames(values),
    serialNumber: values.serial_number,
    userIds: values.user_ids,
    publicKey: key.publicKey,
    key,
    keyStore: values.pkcs12_password === '' ? undefined : { password: values.pkcs12_password, salt: call.random(16) },
    warnings,
  };
  const decision = decideLeaf(call, role, values, asked);
  return { ...decision, facts: [...supersededFacts(call), ...(decision.facts ?? [])] };
}

/** Returns the role's key type and size. If the role allows any type, uses the request's, which defaults to P-256. */
function issuedKey(role: Role, values: IssueValues): { spec: KeySpec; warnings: readonly string[] } {
  if (role.key_type === 'any') return { spec: keySpec(typeOf(values.key_type), values.key_bits), warnings: [] };
  const isIgnored =
    (values.key_type !== '' && values.key_type !== role.key_type) ||
    (values.key_bits !== 0 && values.key_bits !== role.key_bits);
  return {
    spec: keySpec(typeOf(role.key_type), role.key_bits),
    warnings: isIgnored ? ['parameters key_type and key_bits ignored as role had specific values'] : [],
  };
}

export function typeOf(name: string): KeyType {
  return name === 'rsa' || name === 'ed25519' ? name : 'ec';
}

/** Returns facts that revoke the certificates issued by an earlier attempt of this request. */
export function supersededFacts(call: Call): readonly PkiFact[] {
  return (call.supersedes ?? []).flatMap((result) => {
    const serial = result?.['issued'];
    return typeof serial === 'string' ? (revocationFact(call.state, serial) ?? []) : [];
  });
}

/** Requested names and key of a leaf certificate. */
export interface AskedLeaf {
  readonly names: AskedNames;
  readonly serialNumber: string | undefined;
  readonly userIds: readonly string[];
  readonly publicKey: PublicKey;
  readonly key: KeyPair | undefined;
  readonly keyStore?: KeyStoreLock | undefined;
  readonly warnings: readonly string[];
}

/** Requested validity, output format and issuer. */
type LeafForm = TimeValues & FormatValues & IssuerInPath;

/**
 * Validates a request against its role, signs the certificate and returns the decision. Shared by `issue` and `sign`.
 */
export function decideLeaf(call: Call, found: FoundRole, values: LeafForm, asked: AskedLeaf): Decision<PkiFact> {
  const { profile } = found;
  const { role } = profile;
  const signer = requireSigner(call.state, values.issuer_ref ?? role.issuer_ref);
  const { issuer } = signer;
  const { names, serialNumber, userIds } = namedBy(found.name, () => checkSubject(call, asked, found));
  const validity = namedBy(found.name, () =>
    leafValidity(call, role, issuer, { ttl: values.ttl, notAfter: values.not_after, notBefore: values.not_before }),
  );
  const serialBytes = drawSerial(call.random);
  const certificate = issueLeaf({
    issuer,
    signingKey: signingKeyOf(call.state, issuer),
    profile,
    locations: locationsFor(call.state, signer, serialBytes),
    names,
    serialNumber,
    userIds,
    notBeforeMs: validity.notBeforeMs,
    notAfterMs: validity.notAfterMs,
    publicKey: asked.publicKey,
    serial: serialBytes,
  });
  return issuedLeaf(
    {
      certificate,
      serial: serialBytes.toString('hex'),
      signer,
      validity: { ...validity, warnings: [...asked.warnings, ...validity.warnings] },
      key: asked.key,
      keyStore: asked.keyStore,
      role: found.name,
      isStored: !role.no_store,
      isLeased: role.generate_lease && !role.no_store,
      names: inventoryNames(names),
      expects: [found.expect],
    },
    values,
  );
}

/** A signed leaf certificate, with the metadata needed to store and return it. */
export interface SignedLeaf {
  readonly certificate: Buffer;
  /** Serial number in lower-case hex. */
  readonly serial: string;
  readonly signer: FoundIssuer;
  readonly validity: Validity;
  readonly key: KeyPair | undefined;
  readonly keyStore?: KeyStoreLock | undefined;
  /** Role name, or `-` if no role was used. */
  readonly role: string;
  readonly isStored: boolean;
  readonly isLeased: boolean;
  readonly names: readonly string[];
  readonly expects: readonly Expect[];
}

export function issuedLeaf(leaf: SignedLeaf, asked: FormatValues): Decision<PkiFact> {
  const { certificate, serial, signer, validity, role, names } = leaf;
  const { warnings, notAfterMs } = validity;
  const data = issuanceReply(
    { certificate, serial, ...validity, issuer: signer.issuer, key: leaf.key, keyStore: leaf.keyStore },
    asked,
  );
  const reply = warnings.length === 0 ? { data } : { data, warnings };
  const expects = [...leaf.expects, ...signer.expects];
  if (!leaf.isStored) return { leavesNoTrace: true, expects, reply };
  const notAfterSeconds = notAfterMs / 1000;
  return {
    facts: [{ type: 'certificateIssued', serial, issuerId: signer.id, notAfterSeconds, certificate, role, names }],
    expects: [...expects, { kind: 'absent', key: certificateKey(serial) }],
    ...(leaf.isLeased ? { lease: leaseOf(leaf) } : {}),
    reply,
  };
}

/** Builds a non-renewable lease that expires with the certificate. */
function leaseOf({ serial, validity }: SignedLeaf): LeaseGrant {
  const ttlSeconds = Math.max(1, Math.ceil((validity.notAfterMs - validity.decidedMs) / 1000));
  return { ttlSeconds, maxTtlSeconds: ttlSeconds, isRenewable: false, payload: Buffer.from(serial, 'hex') };
}

/** Revokes the certificate of a revoked lease. Does nothing if the certificate has expired. */
export function revokeLeased(call: Call, { payload }: Held): Promise<Decision<PkiFact>> {
  const fact = revocationFact(call.state, Buffer.from(payload).toString('hex'));
  const isGood = fact !== undefined && fact.notAfterSeconds * 1000 > call.now;
  return Promise.resolve({ facts: isGood ? [fact] : [], reply: {} });
}

/** Returns the distinct names under which the inventory indexes a certificate. */
export function inventoryNames({ commonName, alternatives }: CheckedNames): readonly string[] {
  const { dns, emails, ips, uris, others } = alternatives;
  const all = [...dns, ...emails, ...ips.map(ipText), ...uris, ...others.map(({ value }) => value)];
  return [...new Set(commonName === undefined ? all : [commonName, ...all])];
}

function checkSubject(
  call: Call,
  asked: AskedLeaf,
  { profile }: FoundRole,
): Pick<AskedLeaf, 'serialNumber' | 'userIds'> & { names: ReturnType<typeof checkNames> } {
  const { role } = profile;
  const serialNumber = asked.serialNumber === '' ? undefined : asked.serialNumber;
  if (serialNumber !== undefined && !role.allowed_serial_numbers.some((pattern) => matchesGlob(pattern, serialNumber)))
    throw new LockstepError('invalid-input', `serial_number ${serialNumber} not allowed by this role`);
  requireMatchable('user_ids', { patterns: role.allowed_user_ids, texts: asked.userIds });
  for (const id of asked.userIds) {
    if (!role.allowed_user_ids.some((pattern) => matchesGlob(pattern, id)))
      throw new LockstepError('invalid-input', `user_id ${id} is not allowed by this role`);
  }
  return { names: checkNames(asked.names, rulesFor(call, profile)), serialNumber, userIds: asked.userIds };
}

/** Runs a check and appends the role's name to any `LockstepError` that it throws. */
function namedBy<T>(role: string, check: () => T): T {
  try {
    return check();
  } catch (cause) {
    if (!(cause instanceof LockstepError)) throw cause;
    const field = cause.field === undefined ? {} : { field: cause.field };
    throw new LockstepError(cause.code, `${cause.message} (role "${role}")`, { cause, ...field });
  }
}
