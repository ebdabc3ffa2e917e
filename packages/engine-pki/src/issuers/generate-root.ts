import type { Call, Decision } from '@lockstep/contract/engine';
import { authorityKeyIdentifier } from '@lockstep/x509/extensions';
import { pem } from '@lockstep/x509/pem';
import { keyIdentifier } from '@lockstep/x509/public-key';
import { colonSerial, drawSerial } from '@lockstep/x509/serials';
import { signatureAlgorithm } from '@lockstep/x509/sign-der';
import { writeCertificate } from '@lockstep/x509/write-certificate';
import { generateUuid } from '@lockstep/contract/uuid';
import { rootValidity } from '../certificates/validity.ts';
import { defaultIssuerKey, followsLatestKey } from '../keys.ts';
import { issuersMax } from '../limits.ts';
import { type Issuer, issuerCodec, type PkiFact } from '../facts.generated.ts';
import { allAuthorities, issuerFacts, refuseMoreThan } from './all-authorities.ts';
import {
  type AuthorityNames,
  authorityExtensions,
  authorityNames,
  freeIssuerName,
  replyWith,
  urlWarnings,
} from './authority-certificate.ts';
import { refuseSignature, type RootValues } from './authority-fields.ts';
import { type ChosenKey, chooseKey, toldKey } from './authority-key.ts';

/**
 * Generates a self-signed root CA. A mount's first root becomes its default issuer. The private key is stored
 * encrypted, and is returned only for `exported`.
 */
export async function generateRoot(call: Call, values: RootValues): Promise<Decision<PkiFact>> {
  refuseSignature(values);
  const nameExpects = freeIssuerName(call.state, values.issuer_name);
  const named = authorityNames(values);
  const validity = rootValidity(call, values);
  const authorities = await allAuthorities(call.state);
  refuseMoreThan(issuersMax - 1, authorities);
  const key = await chooseKey(call, values);
  const serialBytes = drawSerial(call.random);
  const certificate = selfSigned(values, { named, key, serialBytes, ...validity });
  const issuerId = generateUuid(call.random);
  const serial = serialBytes.toString('hex');
  const record: Issuer = newIssuer({ name: values.issuer_name, keyId: key.id, certificate });
  const notAfterSeconds = validity.notAfterMs / 1000;
  const names = values.common_name === undefined ? [] : [values.common_name];
  return {
    isSecret: key.told !== undefined,
    facts: [
      ...key.facts,
      ...(await issuerFacts(authorities.issuers, [{ id: issuerId, record }])),
      ...defaultFacts(call, issuerId),
      { type: 'certificateIssued', serial, issuerId, notAfterSeconds, certificate, role: '-', names },
    ],
    expects: [authorities.unchanged, ...nameExpects, ...key.expects],
    reply: replyWith(
      {
        ...certificateForms(certificate, key, values),
        expiration: notAfterSeconds,
        issuer_id: issuerId,
        issuer_name: values.issuer_name,
        key_id: key.id,
        key_name: key.name,
        serial_number: colonSerial(serial),
      },
      [...validity.warnings, ...urlWarnings(call)],
    ),
  };
}

/** Generates a successor root, named `next` unless the request gives a name. */
export async function rotateRoot(call: Call, values: RootValues): Promise<Decision<PkiFact>> {
  return await generateRoot(call, { ...values, issuer_name: values.issuer_name === '' ? 'next' : values.issuer_name });
}

/**
 * Returns a fact that makes the issuer the default, if there is no default yet or the default follows the latest
 * issuer.
 */
export function defaultFacts(call: Pick<Call, 'state'>, issuerId: string): readonly PkiFact[] {
  const isTaken = call.state.get(defaultIssuerKey) !== undefined && call.state.get(followsLatestKey) === undefined;
  return isTaken ? [] : [{ type: 'defaultIssuerSet', issuerId }];
}

export function newIssuer(parts: Pick<Issuer, 'name' | 'keyId' | 'certificate'>): Issuer {
  return { ...issuerCodec.initial, leafNotAfterBehavior: 'err', mayIssue: true, ...parts };
}

interface Root {
  readonly named: AuthorityNames;
  readonly key: ChosenKey;
  readonly serialBytes: Buffer;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

function selfSigned(values: RootValues, { named, key, serialBytes, notBeforeMs, notAfterMs }: Root): Buffer {
  const { subject, names } = named;
  const keyId = keyIdentifier(key.publicKey);
  return writeCertificate(
    {
      serial: serialBytes,
      issuer: subject,
      subject,
      notBeforeMs,
      notAfterMs,
      spki: key.publicKey.spki,
      extensions: [...authorityExtensions(values, keyId, names), authorityKeyIdentifier(keyId)],
    },
    key.signing,
    signatureAlgorithm(key.signing.record, { bits: values.signature_bits, isPss: values.use_pss }),
  );
}

function certificateForms(
  certificate: Buffer,
  key: ChosenKey,
  values: RootValues,
): { readonly [name: string]: string } {
  const text = values.format === 'der' ? certificate.toString('base64') : pem('CERTIFICATE', certificate);
  if (key.told === undefined) return { certificate: text, issuing_ca: text };
  const keyText = toldKey(key.told, values);
  return {
    certificate: values.format === 'pem_bundle' ? `${keyText}\n${text}` : text,
    issuing_ca: text,
    private_key: keyText,
    private_key_type: key.publicKey.type,
  };
}
