import type { Call } from '@lockstep/contract/engine';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import { type Der, encode, tagExplicit, integer, integerFromBytes, sequence, encodeTime } from '@lockstep/x509/der';
import {
  buildCaBasicConstraints,
  buildAuthorityKeyIdentifier,
  defaultCaKeyUsage,
  buildExtendedKeyUsage,
  buildKeyUsage,
  leafBasicConstraints,
  buildSubjectAltName,
  buildSubjectKeyIdentifier,
} from '@lockstep/x509/extensions';
import { parseIpAddress, countAlternativeNames, emptyAlternativeNames } from '@lockstep/x509/general-names';
import { generateKey, type KeyPair } from '@lockstep/x509/generate-key';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { computeKeyIdentifier, type PublicKey } from '@lockstep/x509/public-key';
import { generateSerial } from '@lockstep/x509/serials';
import { selectSignatureAlgorithm, signDer, type SigningKey } from '@lockstep/x509/sign-der';
import { loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { buildSubjectName } from '@lockstep/x509/subject';
import { nodeCertificateValidityMs } from './limits.ts';

/** Validity of the cluster CA. Long enough to outlast the hardware and any extended shutdown. */
const clusterCaValidityYears = 30;
/** Remaining validity at which a node renews its certificate. `lockstep doctor` and the alert warn only later. */
const nodeCertificateRenewalMs = 20 * 86_400_000;
/** Amount by which certificates are backdated to tolerate clock skew. */
const certificateBackdateMs = 3_600_000;

type Random = Call['random'];

/** Node and CA keys use P-256, which every TLS client supports. */
const keySpec = { type: 'ec', bits: 256 } as const;
const yearMs = 365 * 86_400_000;
const versionThree = tagExplicit(0, integer(2));

/** Generates a P-256 key pair for a node or the cluster CA. */
export async function generateNodeKey(random: Random): Promise<KeyPair> {
  return await generateKey({ random, offload: neverOffloaded }, keySpec);
}

function neverOffloaded(): never {
  throw new Error('invariant broken: EC key generation must not use a worker');
}

/** Generates the cluster CA, which joining nodes trust and which signs node certificates. */
export async function generateClusterCa(options: {
  readonly clusterId: string;
  readonly random: Random;
  readonly nowMs: number;
}): Promise<ClusterCa> {
  const { clusterId, random, nowMs } = options;
  const key = await generateNodeKey(random);
  const subject = buildSubject(`Lockstep cluster ${clusterId.slice(0, 8)}`);
  const id = computeKeyIdentifier(key.publicKey);
  const certificate = buildCertificate({
    issuer: subject,
    subject,
    publicKey: key.publicKey,
    validity: { fromMs: nowMs - certificateBackdateMs, untilMs: nowMs + clusterCaValidityYears * yearMs },
    extensions: [
      defaultCaKeyUsage,
      buildCaBasicConstraints(0),
      buildSubjectKeyIdentifier(id),
      buildAuthorityKeyIdentifier(id),
    ],
    key: loadSigningKey(key.pkcs8),
    random,
  });
  return { certificate, pkcs8: key.pkcs8 };
}

export interface NodeCertificateOptions {
  readonly publicKey: PublicKey;
  readonly name: string;
  /** Host names and IP addresses of the node's listeners. */
  readonly hosts: readonly string[];
  readonly nowMs: number;
  /** An earlier time at which the certificate must be valid too, because `nowMs` may come from a wrong clock. */
  readonly earliestMs?: number;
  readonly random: Random;
}

/** Issues a DER node certificate. Clients check no revocation list, so only its expiry ends it after a removal. */
export function issueNodeCertificate(ca: ClusterCa, options: NodeCertificateOptions): Buffer {
  const { publicKey, nowMs, earliestMs = nowMs, random } = options;
  const issuer = parseCertificate(ca.certificate, 'the cluster CA');
  return buildCertificate({
    issuer: issuer.subject,
    subject: buildSubject(options.name),
    publicKey,
    validity: {
      fromMs: Math.max(earliestMs - certificateBackdateMs, Math.min(issuer.notBeforeMs, nowMs - certificateBackdateMs)),
      untilMs: Math.min(nowMs + nodeCertificateValidityMs, issuer.notAfterMs),
    },
    extensions: [
      ...leafExtensions(options),
      buildSubjectKeyIdentifier(computeKeyIdentifier(publicKey)),
      buildAuthorityKeyIdentifier(issuer.subjectKeyId),
    ],
    key: loadSigningKey(ca.pkcs8),
    random,
  });
}

type Validity = Pick<ParsedCertificate, 'notBeforeMs' | 'notAfterMs'>;

/**
 * Reports whether a node certificate should be renewed, which needs a valid CA. This is true in three cases:
 * - A third of its validity has passed, and the CA can extend it.
 * - It lasts longer than a new one would, because an earlier release or a fast clock has dated it.
 * - It is not valid yet at `localMs`, the time of this machine.
 */
export function isRenewalDue(
  { notBeforeMs, notAfterMs }: Validity,
  ca: Validity,
  { nowMs, localMs }: { readonly nowMs: number; readonly localMs: number },
): boolean {
  if (nowMs < ca.notBeforeMs || nowMs >= ca.notAfterMs) return false;
  const remainingMs = notAfterMs - nowMs;
  if (remainingMs < nodeCertificateRenewalMs && notAfterMs < ca.notAfterMs) return true;
  if (remainingMs > nodeCertificateValidityMs + certificateBackdateMs) return true;
  return Math.max(Math.min(localMs, nowMs), ca.notBeforeMs) < notBeforeMs;
}

/** Creates a self-signed DER certificate for a node that has not joined yet. */
export function createSelfSignedCertificate(key: KeyPair, options: Omit<NodeCertificateOptions, 'publicKey'>): Buffer {
  const subject = buildSubject(options.name);
  return buildCertificate({
    issuer: subject,
    subject,
    publicKey: key.publicKey,
    validity: {
      fromMs: options.nowMs - certificateBackdateMs,
      // The key exists only in the process, which may wait for any length of time.
      untilMs: options.nowMs + clusterCaValidityYears * yearMs,
    },
    extensions: [
      ...leafExtensions({ ...options, publicKey: key.publicKey }),
      buildSubjectKeyIdentifier(computeKeyIdentifier(key.publicKey)),
    ],
    key: loadSigningKey(key.pkcs8),
    random: options.random,
  });
}

/** Creates a DER certificate signing request (PKCS #10, RFC 2986) for a node's key. */
export function createNodeCsr(key: { readonly spki: Uint8Array; readonly pkcs8: Uint8Array }, name: string): Buffer {
  const signing = loadSigningKey(key.pkcs8);
  const toBeSigned = sequence(integer(0), buildSubject(name), key.spki, tagExplicit(0));
  return signDer(toBeSigned, signing, selectSignatureAlgorithm(signing.record));
}

function leafExtensions({ publicKey, hosts }: NodeCertificateOptions): readonly Der[] {
  const purposes = { server_flag: true, client_flag: true, code_signing_flag: false, email_protection_flag: false };
  const names = alternativeNames(hosts);
  return [
    leafBasicConstraints,
    buildKeyUsage([0], publicKey.type),
    buildExtendedKeyUsage({ ...purposes, ext_key_usage: [], ext_key_usage_oids: [] }),
    countAlternativeNames(names) === 0 ? undefined : buildSubjectAltName(names, { isSubjectEmpty: false }),
  ].filter((extension) => extension !== undefined);
}

function alternativeNames(hosts: readonly string[]): typeof emptyAlternativeNames {
  const distinct = [...new Set(hosts)];
  const ips = distinct.map(parseIpAddress).filter((bytes) => bytes !== undefined);
  return { ...emptyAlternativeNames, dns: distinct.filter((host) => parseIpAddress(host) === undefined), ips };
}

interface CertificateTemplate {
  readonly issuer: Der;
  readonly subject: Der;
  readonly publicKey: PublicKey;
  readonly validity: { readonly fromMs: number; readonly untilMs: number };
  readonly extensions: readonly Der[];
  readonly key: SigningKey;
  readonly random: Random;
}

function buildCertificate(template: CertificateTemplate): Buffer {
  const { issuer, subject, publicKey, validity, extensions, key, random } = template;
  const algorithm = selectSignatureAlgorithm(key.record);
  const toBeSigned = sequence(
    versionThree,
    integerFromBytes(generateSerial(random)),
    algorithm.der,
    issuer,
    sequence(encodeTime(validity.fromMs), encodeTime(validity.untilMs)),
    subject,
    publicKey.spki,
    tagExplicit(3, sequence(...extensions)),
  );
  return signDer(encode(toBeSigned), key, algorithm);
}

function buildSubject(commonName: string): Der {
  return buildSubjectName([], { commonName, serialNumber: undefined, userIds: [] });
}

function loadSigningKey(pkcs8: Uint8Array): SigningKey {
  const key = loadStoredPrivateKey(pkcs8);
  return { record: { ...keySpec, pkcs8 }, key };
}
