// The file `relays` tells the process that serves a service's relays which ports and passwords the other files have.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readTextFile } from '@lockstep/client/text-file';
import { getErrorMessage } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { relaysFileName } from '@lockstep/service/delivery/parse-relay';
import { ConfigError, parseSettings } from '@lockstep/service/delivery/setting';
import type { FileRelay } from './address.ts';

/**
 * Returns the relays that the files in an agent's or a CSI driver's directory use.
 *
 * @throws {ConfigError} If the file exists, but cannot be read or is malformed.
 */
export function readFileRelays(directory: string): readonly FileRelay[] {
  const path = join(directory, relaysFileName);
  const entries = parseSettings(readIfPresent(path), path).get('files').optional?.asEntries() ?? [];
  return entries.map(([rolePath, relay]) => ({
    rolePath,
    port: Number(relay.get('port').asText(/^\d{1,5}$/, 'a port')),
    password: Secret.fromText(relay.get('password').asText()),
  }));
}

function readIfPresent(path: string): string {
  try {
    return existsSync(path) ? readTextFile(path) : '{}';
  } catch (cause) {
    throw new ConfigError(getErrorMessage(cause), { cause });
  }
}
