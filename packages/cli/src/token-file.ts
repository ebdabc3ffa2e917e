import { createHash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { getConfigFolder, readOptionalFile, writePrivateFile } from './user-files.ts';

// The token file, which `lockstep login` shares with `vault login`. The file has no room for an address, so a second
// file holds the token's digest and the address at which it was obtained.

/** A stored token. The address is unknown if another program wrote the token file. */
export interface StoredToken {
  readonly token: string;
  readonly address: string | undefined;
}

export function readTokenFile(home: string): StoredToken | undefined {
  const token = readOptionalFile(getTokenPath(home))?.trim();
  if (token === undefined || token === '') return undefined;
  const line = readAddressLines(home).find((item) => item.startsWith(`${digest(token)} `));
  return { token, address: line?.split(' ')[1] };
}

export function writeTokenFile(home: string, token: string, address: string): void {
  // Write the address first and keep that of the current token, so that a failure leaves no token without its address.
  const current = readTokenFile(home);
  const kept = current?.address === undefined ? '' : `${digest(current.token)} ${current.address}\n`;
  writePrivateFile(getAddressPath(home), `${digest(token)} ${address}\n${kept}`);
  writePrivateFile(getTokenPath(home), token);
}

export function deleteTokenFile(home: string): void {
  for (const file of [getTokenPath(home), getAddressPath(home)]) rmSync(file, { force: true });
}

const getTokenPath = (home: string): string => join(home, '.vault-token');
const getAddressPath = (home: string): string => join(getConfigFolder(home), 'token-address');
const readAddressLines = (home: string): readonly string[] => readOptionalFile(getAddressPath(home))?.split('\n') ?? [];
const digest = (token: string): string => createHash('sha256').update(token).digest('hex');
