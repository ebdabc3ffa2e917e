import type { Call, Decision } from '@lockstep/contract/engine';
import { buildAuthorityKeyIdentifier } from '@lockstep/x509/extensions';
import { LockstepError } from '@lockstep/contract/errors';
import { isEmptyName } from '@lockstep/x509/subject';
import { encodePem } from '@lockstep/x509/pem';
import { computeKeyIdentifier } from '@lockstep/x509/public-key';
import { formatSerial, generateSerial } from '@lockstep/x509/serials';
import { selectSignatureAlgorithm } from '@lockstep/x509/sign-der';
import { writeCertificate } from '@lockstep/x509/write-certificate';
import { generateUuid } from '@lockstep/contract/uuid';
import { computeRootValidity } from '../certificates/validity.ts';
import { defaultIssuerStorageKey, defaultFollowsLatestIssuerStorageKey } from '../keys.ts';
import { issuersPerMountMax } from '../limits.ts';
import { type Issuer, issuerCodec, type PkiFact } from '../facts.generated.ts';
import { loadIssuersAndKeys, buildIssuerChangeFacts, checkIssuerAndKeyLimit } from './issuer-chains.ts';
import {
  type CaNames,
  buildCaExtensions,
  buildCaSubjectAndSans,
  requireUnusedIssuerName,
  buildReplyWithWarnings,
  getAiaWarnings,
} from './ca-certificate.ts';
import { checkSignatureBits, type GenerateRootParams } from './ca-fields.ts';
import { type ResolvedCaKey, resolveCaKey, formatPrivateKey } from './ca-key.ts';

/**
 * Generates a self-signed root CA. A mount's first root becomes its default issuer. The private key is stored
 * encrypted, and is returned only for `exported`.
 */
export async function generateRoot(call: Call, values: GenerateRootParams): Promise<Decision<PkiFact>> {
  checkSignatureBits(values);
  requireUnusedIssuerName(call.state, values.issuer_name);
  const caNames = buildCaSubjectAndSans(values);
  if (isEmptyName(caNames.subject))
    throw new LockstepError(
      'invalid-input',
      'the common_name field is required if the subject has no other attribute',
      { field: 'common_name' },
    );
  const validity = computeRootValidity(call, values);
  const existing = await loadIssuersAndKeys(call.state);
  checkIssuerAndKeyLimit(issuersPerMountMax - 1, existing);
  const key = await resolveCaKey(call, values);
  const serialBytes = generateSerial(call.random);
  const certificate = signRootCertificate(values, { caNames, key, serialBytes, ...validity });
  const issuerId = generateUuid(call.random);
  const serial = serialBytes.toString('hex');
  const record: Issuer = createIssuerRecord({ name: values.issuer_name, keyId: key.id, certificate });
  const notAfterSeconds = validity.notAfterMs / 1000;
  const names = caNames.names.commonName === undefined ? [] : [caNames.names.commonName];
  return {
    isSecret: key.exportedKey !== undefined,
    facts: [
      ...key.facts,
      ...(await buildIssuerChangeFacts(existing.issuers, [{ id: issuerId, record }])),
      ...buildSetDefaultIssuerFacts(call, issuerId),
      { type: 'certificateIssued', serial, issuerId, notAfterSeconds, certificate, role: '-', names },
    ],
    reply: buildReplyWithWarnings(
      {
        ...formatCertificate(certificate, key, values),
        expiration: notAfterSeconds,
        issuer_id: issuerId,
        issuer_name: values.issuer_name,
        key_id: key.id,
        key_name: key.name,
        serial_number: formatSerial(serial),
      },
      [...validity.warnings, ...getAiaWarnings(call)],
    ),
  };
}

/** Generates a successor root, named `next` unless the request gives a name. */
export async function rotateRoot(call: Call, values: GenerateRootParams): Promise<Decision<PkiFact>> {
  return await generateRoot(call, { ...values, issuer_name: values.issuer_name === '' ? 'next' : values.issuer_name });
}

/**
 * Returns the change that makes this issuer the default. Returns no change if a default already exists and
 * `default_follows_latest_issuer` is off.
 */
export function buildSetDefaultIssuerFacts(call: Pick<Call, 'state'>, issuerId: string): readonly PkiFact[] {
  const keepsDefault =
    call.state.get(defaultIssuerStorageKey) !== undefined &&
    call.state.get(defaultFollowsLatestIssuerStorageKey) === undefined;
  return keepsDefault ? [] : [{ type: 'defaultIssuerSet', issuerId }];
}

export function createIssuerRecord(parts: Pick<Issuer, 'name' | 'keyId' | 'certificate'>): Issuer {
  return { ...issuerCodec.initial, leafNotAfterBehavior: 'err', mayIssue: true, ...parts };
}

interface RootParams {
  readonly caNames: CaNames;
  readonly key: ResolvedCaKey;
  readonly serialBytes: Buffer;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

function signRootCertificate(
  values: GenerateRootParams,
  { caNames, key, serialBytes, notBeforeMs, notAfterMs }: RootParams,
): Buffer {
  const { subject } = caNames;
  const keyId = computeKeyIdentifier(key.publicKey);
  return writeCertificate(
    {
      serial: serialBytes,
      issuer: subject,
      subject,
      notBeforeMs,
      notAfterMs,
      spki: key.publicKey.spki,
      extensions: [...buildCaExtensions(values, keyId, caNames), buildAuthorityKeyIdentifier(keyId)],
    },
    key.signing,
    selectSignatureAlgorithm(key.signing.record, { bits: values.signature_bits, isPss: values.use_pss }),
  );
}

function formatCertificate(
  certificate: Buffer,
  key: ResolvedCaKey,
  values: GenerateRootParams,
): { readonly [name: string]: string } {
  const text = values.format === 'der' ? certificate.toString('base64') : encodePem('CERTIFICATE', certificate);
  if (key.exportedKey === undefined) return { certificate: text, issuing_ca: text };
  const keyText = formatPrivateKey(key.exportedKey, values);
  return {
    certificate: values.format === 'pem_bundle' ? `${keyText}\n${text}` : text,
    issuing_ca: text,
    private_key: keyText,
    private_key_type: key.publicKey.type,
  };
}
