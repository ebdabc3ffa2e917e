// The storage layout. The name of a certificate is ROLE/NAME.
import { hash } from 'node:crypto';
import type { TxtValue } from './facts.generated.ts';

export const accountPrefix = 'account/';
export const zonePrefix = 'zone/';
export const rolePrefix = 'role/';
/** Lists the certificates of a role, so that `apply` can wake them when the role changes. */
export const roleCertificatesPrefix = 'role-certificates/';
/** The key of a certificate also identifies the timer of its next step. */
export const certificatePrefix = 'certificate/';
export const versionListPrefix = 'versions/';
/** Marks the certificates whose renewal is overdue. */
export const overduePrefix = 'overdue/';
export const overdueCountKey = 'overdue-count';

// Each of these keys also identifies the timer that ends its record.
export const revocationPrefix = 'revocation/';
export const txtPrefix = 'txt/';
export const historyPrefix = 'history/';

/** Returns the key of a version's chain and private key. */
export const getIssuedKey = (name: string, version: number): string => `issued/${name}/${version}`;

export const getTxtId = ({ zone, name, value }: TxtValue): string => `${zone}/${hash('sha256', `${name} ${value}`)}`;

export const getRoleName = (certificateName: string): string => certificateName.slice(0, certificateName.indexOf('/'));
