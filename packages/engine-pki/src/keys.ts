// Storage keys of a PKI mount. Serial numbers are lower-case hex, and index entries have empty values.

export const roleKey = (name: string): string => `role/${name}`;
export const rolePrefix = 'role/';
export const celRoleKey = (name: string): string => `${celRolePrefix}${name}`;
export const celRolePrefix = 'cel-role/';

export const issuerStorageKey = (id: string): string => `issuer/${id}`;
export const issuerPrefix = 'issuer/';
/** Returns the storage key that maps an issuer's name to its ID. */
export const issuerNameIndexKey = (name: string): string => `issuer-name/${name}`;
export const caKeyStorageKey = (id: string): string => `${caKeyPrefix}${id}`;
export const caKeyPrefix = 'key/';

/**
 * Storage key of a counter that is incremented whenever an issuer or CA key is added or deleted. Writes use it to
 * detect concurrent changes to either set.
 */
export const caChangeCounterStorageKey = 'authorities';

/** Storage key of the default issuer's ID. */
export const defaultIssuerStorageKey = 'config/default-issuer';
/** Storage key of the default CA key's ID. */
export const defaultKeyIdStorageKey = 'config/default-key';
/** Storage key that exists only while `default_follows_latest_issuer` is enabled. */
export const defaultFollowsLatestIssuerStorageKey = 'config/follows-latest';
export const clusterConfigKey = 'config/cluster';
export const autoTidyKey = 'config/auto-tidy';
/** Storage key of the latest tidy operation's status. It also identifies the scheduled tidy job. */
export const tidyStatusKey = 'tidy';
/**
 * Storage key under which the certificate expiry scan saves its progress. Also used as the key of the scan's scheduled
 * job.
 */
export const expiryScanStorageKey = 'expiry-scan';
/** Storage prefix of the unfinished revocations of holders' certificates. A key also identifies the scheduled job. */
export const holderRevocationPrefix = 'holder-revocation/';
export const rotationConfigKey = 'config/rotation';
/** Storage key of the progress of automatic CA rotation. It also identifies the scheduled job. */
export const rotationStorageKey = 'rotation';
export const delegationPrefix = 'delegation/';
/** Storage prefix of the validity of each delegation's last certificate. */
export const childCaPrefix = 'child-ca/';
/**
 * Storage key of the state of the timer that signs CRLs with external keys.
 * It exists once the mount has had such a key.
 */
export const crlSigningStorageKey = 'crl-signing';
/** Storage key of a counter of the changes that may need a new signed CRL. */
export const crlChangeCounterStorageKey = 'crl-changes';
export const signedCrlStorageKey = (issuerId: string, scope: string | number): string =>
  `signed-crl/${issuerId}/${scope}`;
/** Returns the storage key that marks an external key as used. It outlives the key's record. */
export const usedExternalKeyStorageKey = (fingerprint: string): string => `used-external-key/${fingerprint}`;
export const urlsConfigKey = 'config/urls';
export const crlConfigKey = 'config/crl';

export const certificateStorageKey = (serial: string): string => `cert/${serial}`;
export const certificatePrefix = 'cert/';

/**
 * Returns a certificate's key in the expiry index of those without a role, such as one that only its revocation stored.
 */
export const rolelessExpiryIndexKey = (notAfterSeconds: number, serial: string): string =>
  `${rolelessExpiryPrefix}${padNumber(notAfterSeconds)}/${serial}`;
export const rolelessExpiryPrefix = 'due/';

/** Storage prefix of the index of certificates by issuer, role and expiry time. */
export const certificateIndexPrefix = 'by/';
export const certificatesByIssuerAndRolePrefix = (issuerId: string, role: string): string =>
  `${certificateIndexPrefix}${issuerId}/${role}/`;
export const certificateIndexKey = (issuerId: string, role: string, tail: CertificateIndexKeySuffix): string =>
  `${certificatesByIssuerAndRolePrefix(issuerId, role)}${encodeSortableExpiry(tail.notAfterSeconds)}/${tail.serial}`;
export const encodeSortableExpiry = (seconds: number): string => padNumber(seconds);

export interface CertificateIndexKeySuffix {
  readonly notAfterSeconds: number;
  readonly serial: string;
}

/** Parses the expiry time and serial number at the end of a certificate index key. */
export function parseCertificateIndexKey(key: string): CertificateIndexKeySuffix {
  const [notAfter = '', serial = ''] = key.split('/').slice(-2);
  return { notAfterSeconds: Number(notAfter), serial };
}

/** Prefix of the index of certificates by common name and SAN. */
export const certificatesByNameIndexPrefix = 'name/';
export const nameIndexKey = (name: string, serial: string): string =>
  `${certificatesByNameIndexPrefix}${encodeNameForIndex(name)}/${serial}`;

/**
 * Encodes a name for the name index. Hostname labels are reversed, so that subdomains sort together. Long names are
 * truncated, so a search must also compare the full name.
 */
export function encodeNameForIndex(name: string): string {
  // Lower-case only ASCII. Unicode case mappings change between versions, and state keys must be stable.
  const lower = name.replace(/[A-Z]+/g, (upper) => upper.toLowerCase());
  const isHost = /^[a-z0-9*_-]+(\.[a-z0-9_-]+)*$/.test(lower) && !/^[\d.]+$/.test(lower);
  const folded = isHost ? lower.split('.').toReversed().join('.') : `=${lower.replaceAll('/', ' ')}`;
  return folded.slice(0, indexNameLengthMax);
}
const indexNameLengthMax = 256;

/** Returns the storage key that counts the certificates expiring in a given hour, for the expiry metric. */
export const expiringCountStorageKey = (notAfterSeconds: number): string =>
  `${expiringCertificateCountPrefix}${padNumber(Math.floor(notAfterSeconds / 3600))}`;
export const expiringCertificateCountPrefix = 'expiring/';

/** Returns the storage key that counts the certificates revoked under an issuer. */
export const revocationCountKey = (issuerId: string): string => `revocations/${issuerId}`;
export const revokedPrefix = 'revoked/';
export const issuerRevocationsPrefix = (issuerId: string): string => `${revokedPrefix}${issuerId}/`;

export interface Revocation {
  readonly issuerId: string;
  /** Sequence number among the issuer's revocations, consecutive from 1 in log order. */
  readonly ordinal: number;
  readonly serial: string;
  readonly revokedAtSeconds: number;
  readonly notAfterSeconds: number;
}

/**
 * Builds a revocation's index key, which contains all fields of its CRL entry. Keys sort in order of revocation, so a
 * reader can fetch only the new ones.
 */
export function revocationIndexKey({
  issuerId,
  ordinal,
  serial,
  revokedAtSeconds,
  notAfterSeconds,
}: Revocation): string {
  return `${revocationScanStartKey(issuerId, ordinal)}/${serial}/${revokedAtSeconds}/${notAfterSeconds}`;
}
export const revocationScanStartKey = (issuerId: string, ordinal: number): string =>
  `${issuerRevocationsPrefix(issuerId)}${padNumber(ordinal)}`;

export function parseRevocationKey(key: string): Revocation {
  const [, issuerId = '', ordinal = '', serial = '', revokedAt = '', notAfter = ''] = key.split('/');
  return {
    issuerId,
    ordinal: Number(ordinal),
    serial,
    revokedAtSeconds: Number(revokedAt),
    notAfterSeconds: Number(notAfter),
  };
}

/** Pads a number to 16 digits, enough for 2^53, so that byte order matches numeric order. */
function padNumber(n: number): string {
  return n.toString().padStart(16, '0');
}
