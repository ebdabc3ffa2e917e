// Generates an issuer, and signs SVIDs with its keys.
import { type KeyObject, sign } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { Secret } from '@lockstep/contract/secret';
import { memoizeParser } from '@lockstep/contract/state';
import { spiffeScheme } from '@lockstep/spiffe/spiffe-id';
import { buildSvidSubject } from '@lockstep/spiffe/svid-subject';
import {
  buildAuthorityKeyIdentifier,
  buildCaBasicConstraints,
  buildExtendedKeyUsage,
  buildKeyUsage,
  buildSubjectAltName,
  buildSubjectKeyIdentifier,
  defaultCaKeyUsage,
  leafBasicConstraints,
  parseLeafKeyUsage,
} from '@lockstep/x509/extensions';
import { emptyAlternativeNames } from '@lockstep/x509/general-names';
import { generateKey, type KeySpec } from '@lockstep/x509/generate-key';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { computeKeyIdentifier, type PublicKey } from '@lockstep/x509/public-key';
import { generateSerial } from '@lockstep/x509/serials';
import { loadSigningKey, type SigningKey, selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { signBytesOffloaded } from '@lockstep/x509/sign-offloaded';
import { loadStoredPrivateKey } from '@lockstep/x509/stored-key';
import { buildSubjectName } from '@lockstep/x509/subject';
import { writeCertificate } from '@lockstep/x509/write-certificate';
import { writeCsr } from '@lockstep/x509/write-csr';
import { buildProvenanceExtension } from '@lockstep/x509/provenance-extension';
import type { Config, Issuer } from './facts.generated.ts';
import { backdateMs, refreshIntervalsBeforeUse } from './limits.ts';

const caKeySpec: KeySpec = { type: 'ec', bits: 256 };
const rsaKeySpec: KeySpec = { type: 'rsa', bits: 2048 };

/** The key that each JWS algorithm needs (RFC 7518 §3.1). */
export const jwtKeySpecs: { readonly [algorithm: string]: KeySpec } = {
  RS256: rsaKeySpec,
  RS384: rsaKeySpec,
  RS512: rsaKeySpec,
  ES256: { type: 'ec', bits: 256 },
  ES384: { type: 'ec', bits: 384 },
  ES512: { type: 'ec', bits: 521 },
};

/**
 * Returns how long an issuer is valid. Its successor is prepared at half of that time, so each issuer signs for
 * `key_lifetime`, as in Vault.
 */
export const getIssuerTtlSeconds = (config: Config): number => 2 * config.keyLifetimeSeconds;

export const roundDownToSecond = (ms: number): number => ms - (ms % 1000);

/** Generates a JWT key and a self-signed CA (X509-SVID §4). */
export async function generateIssuer(call: Pick<Call, 'random' | 'offload' | 'now'>, config: Config): Promise<Issuer> {
  const ca = await generateKey(call, caKeySpec);
  const jwt = await generateKey(call, jwtKeySpecs[config.jwtAlgorithm] ?? rsaKeySpec);
  const serial = generateSerial(call.random);
  // Each root has a subject of its own, because some verifiers try only the first root with a matching name.
  const subject = buildSubjectName([], { commonName: 'SPIFFE CA', serialNumber: serial.toString('hex'), userIds: [] });
  const endMs = roundDownToSecond(call.now) + 1000 * getIssuerTtlSeconds(config);
  const names = { ...emptyAlternativeNames, uris: [`${spiffeScheme}${config.trustDomain}`] };
  const extensions = [
    defaultCaKeyUsage,
    buildCaBasicConstraints(0),
    buildSubjectKeyIdentifier(computeKeyIdentifier(ca.publicKey)),
    buildSubjectAltName(names, { isSubjectEmpty: false }),
  ];
  const validity = { notBeforeMs: call.now - backdateMs, notAfterMs: endMs };
  const content = { serial, issuer: subject, subject, ...validity, spki: ca.publicKey.spki, extensions };
  const key = loadSigningKey({ ...caKeySpec, pkcs8: ca.pkcs8 });
  return {
    certificate: writeCertificate(content, key, selectSignatureAlgorithm(key.record)),
    caKey: new Secret(ca.pkcs8),
    jwtKeyId: call.random(18).toString('base64url'),
    jwtAlgorithm: config.jwtAlgorithm,
    jwtPublicKey: jwt.publicKey.spki,
    jwtKey: new Secret(jwt.pkcs8),
    chain: [],
    startMs: call.now,
    endMs,
    distributedMs: call.now + refreshIntervalsBeforeUse * 1000 * config.refreshHintSeconds,
  };
}

const loadCaKey = memoizeParser((pkcs8): SigningKey => loadSigningKey({ ...caKeySpec, pkcs8 }));
const loadJwtKey = memoizeParser((pkcs8): KeyObject => loadStoredPrivateKey(pkcs8));
export const parseIssuerCertificate: (der: Uint8Array) => ParsedCertificate = memoizeParser((der) =>
  parseCertificate(der, 'issuer'),
);

/** Returns a CSR for the CA's key, in DER. */
export function writeIssuerCsr({ certificate, caKey }: Issuer): Buffer {
  const { subject, publicKey } = parseIssuerCertificate(certificate);
  const key = loadCaKey(caKey.reveal());
  return writeCsr({ subject, publicKey, extensions: [] }, key, selectSignatureAlgorithm(key.record));
}

const leafKeyUsage = parseLeafKeyUsage(['DigitalSignature', 'KeyEncipherment', 'KeyAgreement']);
const leafExtendedKeyUsage = buildExtendedKeyUsage({
  server_flag: true,
  client_flag: true,
  code_signing_flag: false,
  email_protection_flag: false,
  ext_key_usage: [],
  ext_key_usage_oids: [],
});

export interface X509SvidContent {
  readonly serial: Uint8Array;
  readonly spiffeId: string;
  readonly dnsNames: readonly string[];
  readonly publicKey: PublicKey;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  /** The result of `ClusterView.signProvenance`. */
  readonly provenance?: string | undefined;
}

/** Signs a leaf certificate (X509-SVID §4), and returns its DER. */
export function signX509Svid(
  issuer: Issuer,
  { spiffeId, dnsNames, publicKey, provenance, ...rest }: X509SvidContent,
): Buffer {
  const ca = parseIssuerCertificate(issuer.certificate);
  const key = loadCaKey(issuer.caKey.reveal());
  const extensions = [
    buildKeyUsage(leafKeyUsage, publicKey.type),
    leafExtendedKeyUsage,
    leafBasicConstraints,
    buildSubjectKeyIdentifier(computeKeyIdentifier(publicKey)),
    buildAuthorityKeyIdentifier(ca.subjectKeyId),
    buildSubjectAltName({ ...emptyAlternativeNames, dns: dnsNames, uris: [spiffeId] }, { isSubjectEmpty: false }),
    provenance === undefined ? undefined : buildProvenanceExtension(provenance),
  ].filter((extension) => extension !== undefined);
  const subject = buildSvidSubject(spiffeId, dnsNames);
  const content = { ...rest, issuer: ca.subject, subject, spki: publicKey.spki, extensions };
  return writeCertificate(content, key, selectSignatureAlgorithm(key.record));
}

/** Signs claims as a compact JWS (JWT-SVID §2, RFC 7515 §7.1). An RSA key signs in a worker thread. */
export async function signJwtSvid(call: Pick<Call, 'offload'>, issuer: Issuer, claims: JsonObject): Promise<string> {
  const header = { alg: issuer.jwtAlgorithm, kid: issuer.jwtKeyId, typ: 'JWT' };
  const input = [header, claims].map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
  const key = loadJwtKey(issuer.jwtKey.reveal());
  const hash = `sha${issuer.jwtAlgorithm.slice(2)}`;
  const signature =
    key.asymmetricKeyType === 'rsa'
      ? await signBytesOffloaded(call, Buffer.from(input), { key }, { hash, isPss: false })
      : sign(hash, Buffer.from(input), { key, dsaEncoding: 'ieee-p1363' });
  return `${input}.${Buffer.from(signature).toString('base64url')}`;
}
