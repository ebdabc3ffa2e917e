// The layout of a mount's keyspace. Serials are lower-case hex; index keys have empty values.

export const roleKey = (name: string): string => `role/${name}`;
export const rolePrefix = 'role/';
export const celRoleKey = (name: string): string => `${celRolePrefix}${name}`;
export const celRolePrefix = 'cel-role/';

export const issuerKey = (id: string): string => `issuer/${id}`;
export const issuerPrefix = 'issuer/';
/** The value is the issuer's id. */
export const issuerNameKey = (name: string): string => `issuer-name/${name}`;
export const authorityKeyKey = (id: string): string => `${authorityKeyPrefix}${id}`;
export const authorityKeyPrefix = 'key/';

/** Counts what was added to or taken from the issuers and keys: a decision that saw them all expects it to be unchanged. */
export const authoritiesKey = 'authorities';

/** The value is the default issuer's id. */
export const defaultIssuerKey = 'config/default-issuer';
/** The value is the default key's id. */
export const defaultKeyKey = 'config/default-key';
/** There while the default issuer follows the latest one. */
export const followsLatestKey = 'config/follows-latest';
export const clusterKey = 'config/cluster';
export const autoTidyKey = 'config/auto-tidy';
/** The tidy that runs, or ran last; it is due while it runs. */
export const tidyKey = 'tidy';
/** The scan for expiring certificates. It is due while expiry events are on. */
export const expiryScanKey = 'expiry-scan';
export const urlsKey = 'config/urls';
export const crlConfigKey = 'config/crl';

export const certificateKey = (serial: string): string => `cert/${serial}`;
export const certificatePrefix = 'cert/';

/** Certificates from before the inventory, by their end. */
export const dueKey = (notAfterSeconds: number, serial: string): string =>
  `${duePrefix}${ordered(notAfterSeconds)}/${serial}`;
export const duePrefix = 'due/';

/** The inventory: certificates by issuer and role, and there by their end. A search or a tidy skips from one pair to the next. */
export const inventoryPrefix = 'by/';
export const inventoryOf = (issuerId: string, role: string): string => `${inventoryPrefix}${issuerId}/${role}/`;
export const inventoryKey = (issuerId: string, role: string, tail: CertificateTail): string =>
  `${inventoryOf(issuerId, role)}${endingFrom(tail.notAfterSeconds)}/${tail.serial}`;
export const endingFrom = (seconds: number): string => ordered(seconds);

export interface CertificateTail {
  readonly notAfterSeconds: number;
  readonly serial: string;
}

/** What ends a key of the inventory, or one from before it. */
export function tailOf(key: string): CertificateTail {
  const [notAfter = '', serial = ''] = key.split('/').slice(-2);
  return { notAfterSeconds: Number(notAfter), serial };
}

/** Certificates by each of their names. */
export const namePrefix = 'name/';
export const nameKey = (name: string, serial: string): string => `${namePrefix}${foldedName(name)}/${serial}`;

/**
 * A hostname with its last label first, so that all names below a domain are neighbours; other names as they are. The length is bounded:
 * who looks for a longer name compares the whole.
 */
export function foldedName(name: string): string {
  // ASCII only: what Unicode calls lower case changes with its versions, and these keys must not.
  const lower = name.replace(/[A-Z]+/g, (upper) => upper.toLowerCase());
  const isHost = /^[a-z0-9*_-]+(\.[a-z0-9_-]+)*$/.test(lower) && !/^[\d.]+$/.test(lower);
  const folded = isHost ? lower.split('.').toReversed().join('.') : `=${lower.replaceAll('/', ' ')}`;
  return folded.slice(0, foldedNameMax);
}
const foldedNameMax = 256;

/** Counts the stored certificates that end in one hour, for what expires soon. */
export const expiringKey = (notAfterSeconds: number): string =>
  `${expiringPrefix}${ordered(Math.floor(notAfterSeconds / 3600))}`;
export const expiringPrefix = 'expiring/';

/** Counts an issuer's revocations (see counter.ts of the contract). */
export const revocationsKey = (issuerId: string): string => `revocations/${issuerId}`;
export const revokedPrefix = 'revoked/';
export const revokedOfIssuer = (issuerId: string): string => `${revokedPrefix}${issuerId}/`;

export interface Revocation {
  readonly issuerId: string;
  /** From 1, without gaps, in the order of the log. */
  readonly ordinal: number;
  readonly serial: string;
  readonly revokedAtSeconds: number;
  readonly notAfterSeconds: number;
}

/** An issuer's revocations in the order that they happened, with all that a CRL entry needs: a reader goes on from where it was. */
export function revokedKey({ issuerId, ordinal, serial, revokedAtSeconds, notAfterSeconds }: Revocation): string {
  return `${revokedFrom(issuerId, ordinal)}/${serial}/${revokedAtSeconds}/${notAfterSeconds}`;
}
export const revokedFrom = (issuerId: string, ordinal: number): string =>
  `${revokedOfIssuer(issuerId)}${ordered(ordinal)}`;

export function revocationOf(key: string): Revocation {
  const [, issuerId = '', ordinal = '', serial = '', revokedAt = '', notAfter = ''] = key.split('/');
  return {
    issuerId,
    ordinal: Number(ordinal),
    serial,
    revokedAtSeconds: Number(revokedAt),
    notAfterSeconds: Number(notAfter),
  };
}

/** Decimal of one width, so that byte order is numeric order: 2^53 has 16 digits. */
function ordered(n: number): string {
  return n.toString().padStart(16, '0');
}
