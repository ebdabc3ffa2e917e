// The token file, which `lockstep login` shares with `vault login`.
// As in Vault, its token is sent to any address, so one login serves every node of a cluster.
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { readOptionalFile, writePrivateFile } from './user-files.ts';

export function readTokenFile(home: string): string | undefined {
  const token = readOptionalFile(getTokenPath(home))?.trim();
  return token === '' ? undefined : token;
}

export function writeTokenFile(home: string, token: string): void {
  writePrivateFile(getTokenPath(home), token);
}

export function deleteTokenFile(home: string): void {
  rmSync(getTokenPath(home), { force: true });
}

const getTokenPath = (home: string): string => join(home, '.vault-token');
