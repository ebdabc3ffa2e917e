import { randomInt } from 'node:crypto';
import { existsSync, opendirSync, statSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import { encodePem } from '@lockstep/contract/pem';
import type { ClientOptions } from './client.ts';
import { readFileBytes } from './text-file.ts';
import { listCertificates, loadCertificates, loadKeyPair, readTlsFile } from './tls-files.ts';

/**
 * Limits of a folder of CA certificates, which is read for each new connection.
 * They fit a system's trust store several times.
 */
const caFolderEntriesMax = 2_000;
const caFolderBytesMax = 8 * 1024 * 1024;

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

/**
 * Returns the CA certificates from `caPem`, or reads them from `caFile`. The result is never empty, because Node.js
 * would then trust its built-in CAs.
 *
 * @throws {Error} If there is no certificate, or one is damaged. The message names the file.
 */
export function loadCaPem({ caPem, caFile }: Pick<ClientOptions, 'caPem' | 'caFile'>): string | undefined {
  if (caPem !== undefined) return loadCertificates({ source: 'caPem', content: caPem });
  if (caFile === undefined) return undefined;
  return isFolder(caFile) ? readCaFolder(caFile) : loadCertificates(readTlsFile(caFile));
}

function isFolder(path: string): boolean {
  return existsSync(path) && statSync(path).isDirectory();
}

/** Reads the certificates of all files below a folder, as for Vault's `VAULT_CAPATH`. */
function readCaFolder(path: string): string {
  const blocks = listCaFiles(path).flatMap((file) => listCertificates(readTlsFile(file)));
  if (blocks.length === 0) throw new Error(`the folder ${path} has no PEM certificate`);
  return [...new Set(blocks.map(({ label, der }) => `${encodePem(label, der)}\n`))].join('');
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
 * Returns a function that reads `caFile` again, and parses it if it has changed. The function returns the last usable
 * certificates if the file is missing, is being written, or can be read only once.
 */
export function createCaReloader(options: ClientOptions, initial: string | undefined): () => string | undefined {
  const { caPem, caFile } = options;
  if (caPem !== undefined || caFile === undefined) return () => initial;
  let ca = initial;
  let parsedBytes: Buffer | undefined;
  return () => {
    try {
      if (statSync(caFile).isFIFO()) return ca;
      const files = isFolder(caFile) ? listCaFiles(caFile) : [caFile];
      const bytes = Buffer.concat(files.map((file) => readFileBytes(file)));
      if (parsedBytes?.equals(bytes) !== true) ca = loadCaPem(options);
      parsedBytes = bytes;
      return ca;
    } catch {
      return ca;
    }
  };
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
 * @throws {Error} If a certificate or the key is unusable.
 */
export function loadTlsMaterial(options: ClientOptions): TlsMaterial {
  const { certPem: cert, keyPem: key } = options;
  const ca = loadCaPem(options);
  if (cert === undefined && key === undefined) return { ca };
  if (cert === undefined || key === undefined) throw new TypeError('certPem and keyPem must be set together');
  const { certPem, keyPem } = loadKeyPair({ source: 'certPem', content: cert }, { source: 'keyPem', content: key });
  return { ca, cert: certPem, key: keyPem };
}
