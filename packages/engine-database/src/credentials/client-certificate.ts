import { capTtlByAccessGrants } from '@lockstep/contract/access-grant-links';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import {
  buildAuthorityKeyIdentifier,
  buildExtendedKeyUsage,
  buildKeyUsage,
  leafBasicConstraints,
  buildSubjectKeyIdentifier,
} from '@lockstep/x509/extensions';
import { generateKey, type KeySpec, resolveKeySpec } from '@lockstep/x509/generate-key';
import { importPrivateKey } from '@lockstep/x509/import-key';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { decodePem, encodePem, parsePemBlocks } from '@lockstep/contract/pem';
import { buildProvenanceExtension } from '@lockstep/x509/provenance-extension';
import { computeKeyIdentifier } from '@lockstep/x509/public-key';
import { generateSerial } from '@lockstep/x509/serials';
import {
  selectSignatureAlgorithm,
  allowedSignatureHashBits,
  type SigningKey,
  loadSigningKey,
} from '@lockstep/x509/sign-der';
import { buildSubjectName } from '@lockstep/x509/subject';
import { writeCertificateOffloaded } from '@lockstep/x509/sign-offloaded';
import { requireClassicalKey } from '@lockstep/x509/public-key';
import type { Setting } from '../facts.generated.ts';

/** Maximum DER size of the CA certificate that issues client certificates. */
const caCertificateBytesMax = 16 * 1_024;
/** Amount by which client certificates are backdated, to tolerate a server with a slow clock. */
const certificateBackdatedMs = 30_000;

export interface ClientCertificate {
  /** PEM-encoded certificate. */
  readonly certificate: string;
  readonly privateKey: Secret;
  readonly keyType: string;
  /** Subject in the format that Vault plugins expect: `CN=<username>`. */
  readonly subject: string;
}

const purposes = {
  server_flag: false,
  client_flag: true,
  code_signing_flag: false,
  email_protection_flag: false,
  ext_key_usage: [],
  ext_key_usage_oids: [],
};

/** Generates a key pair and a client certificate with the username as its common name. */
export async function generateClientCertificate(
  call: Call,
  params: { readonly username: string; readonly settings: readonly Setting[]; readonly untilMs: number },
): Promise<ClientCertificate> {
  const { username, settings, untilMs } = params;
  const { authority, signer, signatureBits, spec } = parseIssuerSettings(settings);
  const { publicKey, pkcs8 } = await generateKey(call, spec);
  // An auth method may trust the same CA.
  const signedLinks = call.cluster.signProvenance(call.caller?.provenance ?? [], { spki: publicKey.spki });
  const extensions = [
    leafBasicConstraints,
    buildKeyUsage([0], spec.type),
    buildExtendedKeyUsage(purposes),
    buildSubjectKeyIdentifier(computeKeyIdentifier(publicKey)),
    buildAuthorityKeyIdentifier(authority.subjectKeyId),
    signedLinks === undefined ? undefined : buildProvenanceExtension(signedLinks),
  ].filter((extension) => extension !== undefined);
  const der = await writeCertificateOffloaded(
    call,
    {
      serial: generateSerial(call.random),
      issuer: authority.subject,
      subject: buildSubjectName([], { commonName: username, serialNumber: undefined, userIds: [] }),
      notBeforeMs: call.now - certificateBackdatedMs,
      notAfterMs: Math.min(untilMs, authority.notAfterMs, call.now + 1_000 * capTtlByAccessGrants(call, Infinity)),
      spki: publicKey.spki,
      extensions,
    },
    signer,
    selectSignatureAlgorithm(signer.record, { bits: signatureBits, isPss: false }),
  );
  return {
    certificate: encodePem('CERTIFICATE', der),
    privateKey: Secret.fromText(encodePem('PRIVATE KEY', pkcs8)),
    keyType: spec.type,
    subject: `CN=${username}`,
  };
}

interface Issuer {
  readonly authority: ParsedCertificate;
  readonly signer: SigningKey;
  readonly signatureBits: number;
  readonly spec: KeySpec;
}

/**
 * Parses the CA and key settings in a role's `credential_config`. Throws `invalid-input` if they cannot be used for
 * signing.
 */
export function parseIssuerSettings(settings: readonly Setting[]): Issuer {
  const getSetting = (name: string): string => settings.find((setting) => setting.name === name)?.value ?? '';
  const certificateRules = { field: 'ca_cert', labels: ['CERTIFICATE'], bytesMax: caCertificateBytesMax };
  const authority = parseCertificate(decodePem(getSetting('ca_cert'), certificateRules), 'ca_cert');
  if (!authority.isAuthority) refuse('ca_cert is not a CA certificate');
  requireClassicalKey(authority.publicKey, 'ca_cert');
  const [block = refuse('ca_private_key is missing')] = parsePemBlocks(getSetting('ca_private_key'), 'ca_private_key');
  const { key, publicKey } = importPrivateKey(block, 'ca_private_key');
  if (!Buffer.from(publicKey.spki).equals(authority.publicKey.spki)) refuse('ca_private_key does not match ca_cert');
  const signatureBits = Number(getSetting('signature_bits') || 0);
  if (!allowedSignatureHashBits.includes(signatureBits))
    refuse(`signature_bits must be one of ${allowedSignatureHashBits.join(', ')}`);
  const type = getSetting('key_type') || 'rsa';
  if (type !== 'rsa' && type !== 'ec' && type !== 'ed25519') return refuse('key_type must be rsa, ec or ed25519');
  return {
    authority,
    signer: loadSigningKey(key),
    signatureBits,
    spec: resolveKeySpec(type, Number(getSetting('key_bits') || 0)),
  };
}

function refuse(reason: string): never {
  throw new LockstepError('invalid-input', reason);
}
