// The layout of a mount's keyspace. Serials are lower-case hex; index keys have empty values.

export const roleKey = (name: string): string => `role/${name}`;
export const rolePrefix = 'role/';
export const celRoleKey = (name: string): string => `${celRolePrefix}${name}`;
export const celRolePrefix = 'cel-role/';

export const issuerKey = (id: string): string => `issuer/${id}`;
export const issuerPrefix = 'issuer/';
/** Maps an issuer's name to its ID. */
export const issuerNameKey = (name: string): string => `issuer-name/${name}`;
export const caKeyStateKey = (id: string): string => `${caKeyPrefix}${id}`;
export const caKeyPrefix = 'key/';

/**
 * Counter incremented whenever an issuer or key is added or deleted. Decisions that read all of them use it to detect
 * conflicts.
 */
export const caVersionKey = 'authorities';

/** Stores the default issuer's ID. */
export const defaultIssuerKey = 'config/default-issuer';
/** Stores the default key's ID. */
export const defaultKeyIdKey = 'config/default-key';
/** Key that exists while `default_follows_latest_issuer` is enabled. */
export const followsLatestIssuerKey = 'config/follows-latest';
export const clusterKey = 'config/cluster';
export const autoTidyKey = 'config/auto-tidy';
/** Stores the current or latest tidy run. Also identifies the scheduled tidy job. */
export const tidyKey = 'tidy';
/** Stores the state of the expiry scan. Also identifies its scheduled job. */
export const expiryScanKey = 'expiry-scan';
export const urlsKey = 'config/urls';
export const crlConfigKey = 'config/crl';

export const certificateKey = (serial: string): string => `cert/${serial}`;
export const certificatePrefix = 'cert/';

/** Expiry index for certificates that predate the inventory index. */
export const legacyExpiryKey = (notAfterSeconds: number, serial: string): string =>
  `${legacyExpiryPrefix}${padNumber(notAfterSeconds)}/${serial}`;
export const legacyExpiryPrefix = 'due/';

/**
 * Prefix of the inventory, an index of certificates by issuer, role and expiry. Scans seek from one issuer and role
 * pair to the next.
 */
export const inventoryPrefix = 'by/';
export const inventoryGroupPrefix = (issuerId: string, role: string): string =>
  `${inventoryPrefix}${issuerId}/${role}/`;
export const inventoryKey = (issuerId: string, role: string, tail: InventoryKeySuffix): string =>
  `${inventoryGroupPrefix(issuerId, role)}${encodeExpiry(tail.notAfterSeconds)}/${tail.serial}`;
export const encodeExpiry = (seconds: number): string => padNumber(seconds);

export interface InventoryKeySuffix {
  readonly notAfterSeconds: number;
  readonly serial: string;
}

/** Parses the expiry time and serial number at the end of an inventory or legacy expiry key. */
export function parseInventoryKeySuffix(key: string): InventoryKeySuffix {
  const [notAfter = '', serial = ''] = key.split('/').slice(-2);
  return { notAfterSeconds: Number(notAfter), serial };
}

/** Prefix of the index of certificates by common name and SAN. */
export const nameIndexPrefix = 'name/';
export const nameIndexKey = (name: string, serial: string): string =>
  `${nameIndexPrefix}${encodeIndexName(name)}/${serial}`;

/**
 * Encodes a name for the name index. Hostname labels are reversed, so that subdomains sort together. Long names are
 * truncated, so a search must also compare the full name.
 */
export function encodeIndexName(name: string): string {
  // Lower-case only ASCII. Unicode case mappings change between versions, and state keys must be stable.
  const lower = name.replace(/[A-Z]+/g, (upper) => upper.toLowerCase());
  const isHost = /^[a-z0-9*_-]+(\.[a-z0-9_-]+)*$/.test(lower) && !/^[\d.]+$/.test(lower);
  const folded = isHost ? lower.split('.').toReversed().join('.') : `=${lower.replaceAll('/', ' ')}`;
  return folded.slice(0, indexNameLengthMax);
}
const indexNameLengthMax = 256;

/** Stores the number of certificates that expire in a given hour, for the expiry metric. */
export const expiryCounterKey = (notAfterSeconds: number): string =>
  `${expiryCounterPrefix}${padNumber(Math.floor(notAfterSeconds / 3600))}`;
export const expiryCounterPrefix = 'expiring/';

/** Stores the number of revocations of an issuer. */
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
 * Builds a revocation's index key. It contains all fields of a CRL entry and sorts by ordinal, so readers can scan
 * incrementally.
 */
export function revokedKey({ issuerId, ordinal, serial, revokedAtSeconds, notAfterSeconds }: Revocation): string {
  return `${revocationStartKey(issuerId, ordinal)}/${serial}/${revokedAtSeconds}/${notAfterSeconds}`;
}
export const revocationStartKey = (issuerId: string, ordinal: number): string =>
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
