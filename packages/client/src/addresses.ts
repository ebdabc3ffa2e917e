import { randomInt } from 'node:crypto';
import { opendirSync, readFileSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import type { ClientOptions } from './client.ts';
import { caFolderBytesMax, caFolderEntriesMax } from './limits.ts';

export interface Address {
  /** The address exactly as the caller supplied it. */
  readonly text: string;
  readonly host: string;
  readonly port: number;
  readonly isPlain: boolean;
  readonly isIp: boolean;
  /** The path at which a gateway serves the node, such as `/vault`. Empty if there is none. */
  readonly pathPrefix: string;
}

/**
 * Parses `host[:port][/path]`, with an optional `https://` or `http://` prefix.
 *
 * @param defaultPort - The node's port. An address with a path is a gateway's, so its default port is 443 or 80.
 *
 * @throws {TypeError} If the address is malformed.
 */
export function parseAddress(text: string, defaultPort: number): Address {
  const match = /^(?:(https?):\/\/)?(\[[0-9a-fA-F:.]+\]|[^\s/:@[\]]+)(?::(\d{1,5}))?((?:\/[\w.~%@+-]+)*)\/?$/.exec(
    text,
  );
  const isPlain = match?.[1] === 'http';
  const pathPrefix = match?.[4] ?? '';
  const gatewayPort = isPlain ? 80 : 443;
  const port = Number(match?.[3] ?? (pathPrefix === '' ? defaultPort : gatewayPort));
  const hasDotSegment = /\/(\.|%2e){1,2}(\/|$)/i.test(pathPrefix);
  const host = match?.[2]?.replace(/^\[|\]$/g, '');
  if (match === null || host === undefined || port < 1 || port > 65_535 || hasDotSegment)
    throw new TypeError(`address must be like node.example:${defaultPort}, not "${text}"`);
  return { text, host, port, isPlain, isIp: isIP(host) !== 0, pathPrefix };
}

type AddressOptions = Pick<ClientOptions, 'addresses' | 'fallbackAddresses'>;

/**
 * Starts each list at a random address. A client begins with its first address, so this spreads a fleet over the nodes.
 */
export function shuffleAddresses({ addresses, fallbackAddresses = [] }: AddressOptions): Required<AddressOptions> {
  const rotate = (list: readonly string[]): readonly string[] => {
    const first = randomInt(Math.max(1, list.length));
    return [...list.slice(first), ...list.slice(0, first)];
  };
  return { addresses: rotate(addresses), fallbackAddresses: rotate(fallbackAddresses) };
}

/** Returns the CA certificate from `caPem`, or reads it from `caFile`. */
export function loadCaPem(options: Pick<ClientOptions, 'caPem' | 'caFile'>): string | undefined {
  if (options.caPem !== undefined || options.caFile === undefined) return options.caPem;
  const pem = readCaPath(options.caFile);
  // With an empty text, Node.js would trust its built-in CAs.
  if (pem === '') throw new Error(`${options.caFile} has no PEM certificate`);
  return pem;
}

/** Reads a file, or the certificates of all files below a folder, as for Vault's `VAULT_CAPATH`. */
function readCaPath(path: string): string {
  if (!statSync(path).isDirectory()) return readFileSync(path, 'utf8');
  const certificates = listCaFiles(path).flatMap(
    (file) => readFileSync(file, 'utf8').match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [],
  );
  return [...new Set(certificates)].join('\n');
}

/** Follows links to files, but not links to folders, which can form a cycle. */
function listCaFiles(path: string): readonly string[] {
  const folder = opendirSync(path, { recursive: true });
  const files: string[] = [];
  let entryCount = 0;
  let bytes = 0;
  try {
    for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) {
      const file = join(entry.parentPath, entry.name);
      const stats = statSync(file, { throwIfNoEntry: false });
      // A file in /proc has the size 0, however much it yields.
      const size = stats?.isFile() === true ? stats.size : 0;
      if (size > 0) files.push(file);
      bytes += size;
      if (++entryCount > caFolderEntriesMax || bytes > caFolderBytesMax)
        throw new Error(
          `${path} has more than ${caFolderEntriesMax} entries or ${caFolderBytesMax} bytes; name a folder that has only CA certificates`,
        );
    }
    return files;
  } finally {
    folder.closeSync();
  }
}

/**
 * Reads the CA certificates again. Returns undefined if the file is missing, is being written, or can be read only
 * once.
 */
export function reloadCaPem(options: ClientOptions): string | undefined {
  try {
    if (options.caFile !== undefined && statSync(options.caFile).isFIFO()) return undefined;
    const pem = loadCaPem(options);
    return pem?.includes('-----END ') === true ? pem : undefined;
  } catch {
    return undefined;
  }
}

/** The PEM values for a TLS connection to a node. */
export interface TlsMaterial {
  readonly ca: string | undefined;
  readonly cert?: string;
  readonly key?: string;
}

/**
 * Returns the CA certificate, and the client certificate and key if there are any.
 *
 * @throws {TypeError} If only one of `certPem` and `keyPem` is set.
 */
export function loadTlsMaterial(options: ClientOptions): TlsMaterial {
  const { certPem: cert, keyPem: key } = options;
  const ca = loadCaPem(options);
  if (cert === undefined && key === undefined) return { ca };
  if (cert === undefined || key === undefined) throw new TypeError('certPem and keyPem must be set together');
  return { ca, cert, key };
}
