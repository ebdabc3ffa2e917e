// Signs CRLs whose entries the caller supplies. This is useful when several clusters share an issuer, or after
// migrating a CA.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { parseDuration } from '@lockstep/contract/duration';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { durationField, type FieldSpec, integerField, isObject, textField } from '@lockstep/contract/fields';
import { mapYielding } from '@lockstep/contract/work-budget';
import { type CrlEntry, readCrl, writeCrl } from '@lockstep/x509/crl';
import { encode, integer, integerFromBytes, sequence, encodeTime } from '@lockstep/x509/der';
import { buildCrlNumberExtension, buildDeltaCrlIndicator } from '@lockstep/x509/extensions';
import { getCertificatePublicKey } from '@lockstep/x509/parse-certificate';
import { decodePem, encodePem } from '@lockstep/contract/pem';
import { parseSerial } from '@lockstep/x509/serials';
import { findSignatureAlgorithm, verifySignature } from '@lockstep/x509/sign-der';
import { type ResolvedIssuer, getIssuerSigningKey, requireIssuerOfField } from '../issuers/load-issuer.ts';
import { type IssuerPathParams, withIssuerRef } from '../certificates/issue-fields.ts';
import { parseTime } from '../certificates/validity.ts';
import type { PkiFact } from '../facts.generated.ts';
import { crlExpirySecondsDefault } from '../limits.ts';
import { getCrlAndOcspSignatureAlgorithm } from './revocation-algorithm.ts';

/** Maximum number of CRLs that one `resign-crls` request can merge. */
const crlsPerResignRequestMax = 32;
const mergedCrlBytesMax = 512 * 1024;
const signedCrlEntriesMax = 10_000;

interface CrlValues {
  readonly crl_number: number;
  readonly delta_crl_base_number: number;
  readonly next_update: number;
  readonly format: string;
}
const crlFields: { readonly [K in keyof CrlValues]: FieldSpec<CrlValues[K]> } = {
  crl_number: integerField({ default: 0, description: 'CRL number, which should exceed all earlier ones' }),
  delta_crl_base_number: integerField({
    default: -1,
    min: -1,
    description: 'base CRL number for a delta CRL; -1 creates a complete CRL',
  }),
  next_update: durationField({ default: crlExpirySecondsDefault, description: 'validity period of the CRL' }),
  format: textField({ default: 'pem', oneOf: ['pem', 'der'], description: 'pem, or der (in base64)' }),
};

type Objects = readonly { readonly [name: string]: unknown }[];
const stringListField = (description: string, max: number): FieldSpec<readonly string[]> => ({
  type: 'list',
  description,
  isRequired: true,
  initial: [],
  parse: (name, raw) => {
    // Do not split on commas, because text around a PEM block may contain them.
    const found: unknown = typeof raw === 'string' ? [raw] : raw;
    if (!Array.isArray(found) || found.length > max || !found.every((each) => typeof each === 'string'))
      throw fieldError(name, `must be a list of at most ${max} strings`);
    return found;
  },
});

export interface ResignCrlsParams extends CrlValues {
  readonly crls: readonly string[];
}
const resignCrlsFields: { readonly [K in keyof ResignCrlsParams]: FieldSpec<ResignCrlsParams[K]> } = {
  ...crlFields,
  crls: stringListField('PEM-encoded CRLs signed by this issuer', crlsPerResignRequestMax),
};

/** Merges CRLs and signs the result. A duplicate entry keeps its earliest revocation time. */
async function resignCrls(
  call: Call,
  values: ResignCrlsParams & Required<IssuerPathParams>,
): Promise<Decision<PkiFact>> {
  const found = requireIssuerOfField(call.state, values.issuer_ref);
  const entries = new Map<string, CrlEntry>();
  for (const listed of await mapYielding(values.crls, (text) => parseVerifiedEntries(text, found))) {
    for (const entry of listed) {
      const existing = entries.get(entry.serial);
      if (existing === undefined || entry.revokedAtMs < existing.revokedAtMs) entries.set(entry.serial, entry);
    }
  }
  return await signCrl(call, found, values, Buffer.concat([...entries.values()].map(({ der }) => der)));
}

/** Returns the entries of a PEM CRL. Throws unless this issuer signed it. */
function parseVerifiedEntries(text: string, { issuer }: ResolvedIssuer): readonly CrlEntry[] {
  const der = decodePem(text, { field: 'crls', labels: ['X509 CRL'], bytesMax: mergedCrlBytesMax });
  const crl = readCrl(der, 'crls');
  const algorithm = findSignatureAlgorithm(crl.algorithm);
  const key = getCertificatePublicKey(issuer.certificate, 'issuer');
  const isSignedByIssuer =
    Buffer.compare(crl.issuer, issuer.certificate.subject) === 0 &&
    algorithm?.type === issuer.certificate.publicKey.type &&
    verifySignature(crl.signature, { message: crl.tbs, key, algorithm });
  if (!isSignedByIssuer)
    throw new LockstepError('invalid-input', 'crls contains a CRL that this issuer has not signed');
  return crl.entries;
}

export interface SignCrlParams extends CrlValues {
  readonly revoked_certs: Objects;
  readonly extensions: Objects;
}
const signCrlFields: { readonly [K in keyof SignCrlParams]: FieldSpec<SignCrlParams[K]> } = {
  ...crlFields,
  extensions: {
    type: 'list',
    description: 'not supported: must be empty',
    isRequired: false,
    initial: [],
    parse: (name, raw) => {
      if (!Array.isArray(raw) || raw.length > 0) throw fieldError(name, 'is not supported');
      return [];
    },
  },
  revoked_certs: {
    type: 'list',
    description: 'objects with serial_number and revocation_time (RFC 3339)',
    isRequired: false,
    initial: [],
    parse: (name, raw) => {
      if (!Array.isArray(raw) || raw.length > signedCrlEntriesMax || !raw.every(isObject))
        throw fieldError(name, `must be a list of at most ${signedCrlEntriesMax} objects`);
      return raw;
    },
  },
};

const route = createRouteFactory<PkiFact>();

export const signCrlRoutes: readonly Route<PkiFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/resign-crls',
    summary: "Merge and re-sign an issuer's CRLs from several clusters",
    fields: withIssuerRef(resignCrlsFields),
    handle: resignCrls,
  }),
  route.reviewed({
    operation: 'write',
    path: 'issuer/:issuer_ref/sign-revocation-list',
    summary: 'Sign a CRL with the given entries',
    fields: withIssuerRef(signCrlFields),
    handle: signRevocationList,
  }),
];

/**
 * Signs a CRL with exactly the given entries. A caller with access can effectively revoke or reinstate any certificate
 * of the issuer.
 */
async function signRevocationList(
  call: Call,
  values: SignCrlParams & Required<IssuerPathParams>,
): Promise<Decision<PkiFact>> {
  const found = requireIssuerOfField(call.state, values.issuer_ref);
  const entries = await mapYielding(values.revoked_certs.entries(), ([index, entry]) => {
    const { serial_number: serial, revocation_time: at } = entry;
    const label = (field: string): string => `${field} from entry ${index}`;
    if (typeof serial !== 'string') throw fieldError('revoked_certs', `lacks the ${label('serial_number')}`);
    if (typeof at !== 'string' && typeof at !== 'number')
      throw fieldError('revoked_certs', `lacks the ${label('revocation_time')}`);
    const ms =
      typeof at === 'number'
        ? parseDuration(label('revocation_time'), at) * 1000
        : parseTime(label('revocation_time'), at);
    return encode(
      sequence(integerFromBytes(Buffer.from(parseSerial(label('serial_number'), serial), 'hex')), encodeTime(ms)),
    );
  });
  return await signCrl(call, found, values, Buffer.concat(entries));
}

async function signCrl(
  call: Call,
  { issuer }: ResolvedIssuer,
  values: CrlValues,
  entries: Uint8Array,
): Promise<Decision<PkiFact>> {
  if (issuer.record.keyId === '' || issuer.record.mayNotSignCrls)
    throw new LockstepError(
      'failed-precondition',
      'the issuer has no key in this mount, or its usage lacks crl-signing',
    );
  const key = getIssuerSigningKey(call, issuer);
  const nowMs = Math.floor(call.now / 1000) * 1000;
  const base = values.delta_crl_base_number;
  const crl = await writeCrl(
    {
      issuer: issuer.certificate.subject,
      thisUpdateMs: nowMs,
      nextUpdateMs: nowMs + values.next_update * 1000,
      entries,
      extensions: [
        issuer.authorityKeyId,
        buildCrlNumberExtension(integer(values.crl_number)),
        ...(base < 0 ? [] : [buildDeltaCrlIndicator(integer(base))]),
      ],
    },
    key,
    getCrlAndOcspSignatureAlgorithm(issuer),
  );
  return {
    reply: { data: { crl: values.format === 'der' ? crl.toString('base64') : `${encodePem('X509 CRL', crl)}\n` } },
  };
}
