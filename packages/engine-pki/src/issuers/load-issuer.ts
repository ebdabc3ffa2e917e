// Looks up issuers and their keys. Parsed values are cached until the stored record changes.
import { type Expect, unchanged } from '@lockstep/contract/engine';
import { assert, LockstepError } from '@lockstep/contract/errors';
import { memoise, type ReadableState } from '@lockstep/contract/state';
import { encode } from '@lockstep/x509/der';
import { authorityKeyIdentifier, locations } from '@lockstep/x509/extensions';
import { isSelfIssued, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { pem } from '@lockstep/x509/pem';
import { type SigningKey, signingKey } from '@lockstep/x509/sign-der';
import { idOf } from '../apply.ts';
import { authorityKeyKey, clusterKey, defaultIssuerKey, issuerKey, issuerNameKey, urlsKey } from '../keys.ts';
import {
  caKeyCodec,
  clusterAddressCodec,
  type Issuer,
  issuerCodec,
  type StoredUrls,
  storedUrlsCodec,
} from '../facts.generated.ts';
import { shardOf } from '../revocation/revoked-shards.ts';
import { filledUrls } from '../settings/urls.ts';

export interface ChainLink {
  readonly pem: string;
  readonly der: Uint8Array;
  readonly isRoot: boolean;
}

export interface ParsedIssuer {
  readonly record: Issuer;
  readonly certificate: ParsedCertificate;
  readonly pem: string;
  /** CA chain from this issuer towards its root, limited to the certificates in the mount. */
  readonly chain: readonly ChainLink[];
  /** Encoded authority key identifier extension for the certificates that this issuer signs. */
  readonly authorityKeyId: Buffer;
  /** Encoded AIA and CRL URL extensions, if the issuer has its own URLs and they are not templated. */
  readonly locations: Buffer | undefined;
}

/** An issuer, with the expectations that a decision using it must include. */
export interface FoundIssuer {
  readonly id: string;
  readonly issuer: ParsedIssuer;
  readonly expects: readonly Expect[];
}

const encoded = (urls: StoredUrls): Buffer => Buffer.concat(locations(urls).map(encode));

export function parseIssuerRecord(record: Issuer): ParsedIssuer {
  const certificate = parseCertificate(record.certificate, 'issuer');
  return {
    record,
    certificate,
    pem: pem('CERTIFICATE', record.certificate),
    chain: [record.certificate, ...record.chain].map((der) => ({
      der,
      pem: pem('CERTIFICATE', der),
      isRoot: isSelfIssued(parseCertificate(der, 'issuer')),
    })),
    authorityKeyId: encode(authorityKeyIdentifier(certificate.subjectKeyId)),
    locations: record.urls === undefined || record.urls.isTemplated ? undefined : encoded(record.urls),
  };
}

const parseIssuer = memoise((bytes): ParsedIssuer => parseIssuerRecord(issuerCodec.decode(bytes)));
const parseKey = memoise((bytes): SigningKey => signingKey(caKeyCodec.decode(bytes)));
const parseUrls = memoise((bytes): { readonly record: StoredUrls; readonly extensions: Buffer | undefined } => {
  const record = storedUrlsCodec.decode(bytes);
  return { record, extensions: record.isTemplated ? undefined : encoded(record) };
});
const noExtensions = Buffer.alloc(0);

/** Looks up an issuer by ID, name or `default`. Returns undefined if it does not exist. */
export function findIssuer(state: ReadableState, ref: string): FoundIssuer | undefined {
  const indexKey = ref === 'default' ? defaultIssuerKey : issuerNameKey(ref);
  const isId = ref !== 'default' && state.get(issuerKey(ref)) !== undefined;
  const named = isId ? undefined : state.get(indexKey);
  const id = isId ? ref : named === undefined ? undefined : idOf(named);
  if (id === undefined) return undefined;
  const bytes = state.get(issuerKey(id));
  assert(bytes !== undefined, 'an indexed issuer must exist');
  return {
    id,
    issuer: parseIssuer(bytes),
    expects: [unchanged(state, issuerKey(id)), ...(isId ? [] : [unchanged(state, indexKey)])],
  };
}

/** Looks up an issuer like `findIssuer`, but throws Vault's error message if it does not exist. */
export function requireIssuer(state: ReadableState, ref: string): FoundIssuer {
  const found = findIssuer(state, ref);
  if (found !== undefined) return found;
  const reason =
    ref === 'default' ? 'no default issuer currently configured' : `unable to find PKI issuer for reference: ${ref}`;
  throw new LockstepError('failed-precondition', `could not fetch the CA certificate (was one set?): ${reason}`);
}

/** Looks up an issuer, and throws unless it has a private key and may issue certificates. */
export function requireSigner(state: ReadableState, ref: string): FoundIssuer {
  const found = requireIssuer(state, ref);
  const { record } = found.issuer;
  const lack = record.keyId === '' ? 'this mount has no key for it' : 'its usage lacks issuing-certificates';
  if (record.keyId === '' || !record.mayIssue)
    throw new LockstepError('failed-precondition', `issuer ${found.id} may not issue certificates: ${lack}`);
  return found;
}

export function issuerOfId(state: ReadableState, id: string): ParsedIssuer | undefined {
  const bytes = state.get(issuerKey(id));
  return bytes === undefined ? undefined : parseIssuer(bytes);
}

export function signingKeyOf(state: ReadableState, issuer: ParsedIssuer): SigningKey {
  return signingKeyOfId(state, issuer.record.keyId);
}

export function signingKeyOfId(state: ReadableState, keyId: string): SigningKey {
  const bytes = state.get(authorityKeyKey(keyId));
  assert(bytes !== undefined, 'the key of an issuer must exist');
  return parseKey(bytes);
}

/**
 * Encodes the AIA and CRL URL extensions from the issuer's URLs, or else the mount's. The new certificate's `serial`
 * selects the CRL shard.
 */
export function locationsFor(
  state: ReadableState,
  { id, issuer }: Pick<FoundIssuer, 'id' | 'issuer'>,
  serial: Buffer,
): Buffer {
  if (issuer.locations !== undefined) return issuer.locations;
  const shard = shardOf(serial.toString('hex'));
  if (issuer.record.urls !== undefined) return encoded(urlsOf(state, { id, issuer }, shard));
  const bytes = state.get(urlsKey);
  if (bytes === undefined) return noExtensions;
  return parseUrls(bytes).extensions ?? encoded(urlsOf(state, { id, issuer }, shard));
}

/** Returns the issuer, CRL and OCSP URLs, with templates expanded for the given CRL shard. */
export function urlsOf(
  state: ReadableState,
  { id, issuer }: Pick<FoundIssuer, 'id' | 'issuer'>,
  shard: number,
): StoredUrls {
  const stored = state.get(clusterKey);
  const cluster = stored === undefined ? clusterAddressCodec.initial : clusterAddressCodec.decode(stored);
  return filledUrls(issuer.record.urls ?? mountUrls(state), { issuerId: id, cluster, shard });
}

export function mountUrls(state: ReadableState): StoredUrls {
  const bytes = state.get(urlsKey);
  return bytes === undefined ? storedUrlsCodec.initial : parseUrls(bytes).record;
}

/** Creates Vault's error for JSON certificate and CRL endpoints when no default issuer is set. */
export function noDefaultIssuer(): LockstepError {
  return new LockstepError('invalid-input', 'no default issuer currently configured');
}
