import { randomBytes } from 'node:crypto';
import { Secret } from '@lockstep/contract/secret';
import type { Endpoint } from '@lockstep/database-connection/endpoint';
import type { relayFieldNames } from '@lockstep/service/delivery/parse-relay';

/** What a client needs to connect to a relay. */
export interface RelayAddress extends Pick<Endpoint, 'protocol' | 'database'> {
  readonly host: string;
  readonly port: number;
  readonly password: Secret;
}

/** A relay whose port and password are in a file. */
export interface FileRelay extends Pick<RelayAddress, 'port' | 'password'> {
  readonly rolePath: string;
}

export const relayHost = '127.0.0.1';
/** Random bytes in a relay's own password. */
const generatedPasswordBytes = 16;
/** The relay checks only the password, but clients need a name. */
const username = 'app';

/** Returns a password that needs no escaping in a URL. */
export function generatePassword(): Secret {
  return Secret.fromText(randomBytes(generatedPasswordBytes).toString('hex'));
}

/** Returns the fields of a relay that is a file's source. */
export function revealSourceFields(port: number, password: Secret): { readonly [name: string]: string } {
  return { host: relayHost, port: String(port), username, password: password.revealText() };
}

/** Returns the variables of a relay's template. */
export function revealAddressFields(address: RelayAddress): {
  readonly [name in (typeof relayFieldNames)[number]]: string;
} {
  const { host, port, database, password } = address;
  return { host, port: String(port), database, username, password: password.revealText() };
}

/** Returns the relay's URL, with its password. */
export function revealUrl(address: RelayAddress): string {
  return formatUrl(address, `${username}:${encodeURIComponent(address.password.revealText())}`);
}

/** Returns the relay's URL. By default, it has no password. */
export function formatUrl({ protocol, host, port, database }: RelayAddress, userInfo: string = username): string {
  // Some drivers, such as Go's lib/pq, demand TLS unless the URL says otherwise.
  const query = protocol === 'postgresql' ? '?sslmode=disable' : '';
  return `${protocol}://${userInfo}@${host}:${port}/${encodeURIComponent(database)}${query}`;
}
