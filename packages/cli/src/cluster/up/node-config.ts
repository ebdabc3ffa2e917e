import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { networkInterfaces } from 'node:os';
import type { JsonObject } from '@lockstep/client/client';
import { shell } from '@lockstep/contract/command-line';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import type { DynamicMembershipConfig } from '@lockstep/server/node/config/config';
import { readNodeConfigFile } from '../bootstrap/node-config-file.ts';
import { createLocalError } from '../../program/failure.ts';
import { formatValue } from '../../program/output.ts';
import { parseDnsName } from '../../config/starting-files/answers.ts';
import { defaultPort } from '../../connection/token-source.ts';
import { describeFileError } from '../../program/user-files.ts';
import { auditBytesMax, auditFileBytesMax } from './limits.ts';
import type { NodeFolder } from './node-folder.ts';
import { defaultSealName, listSealKeyFiles } from './seal-keys.ts';

export interface AddressOptions {
  readonly host?: string;
  readonly port?: number;
}

/** A node configuration, as `lockstep server --config` reads it. */
export interface PlannedConfig {
  readonly file: string;
  readonly content: JsonObject;
  readonly parsed: DynamicMembershipConfig;
}

/** The listeners, in the order of their ports. */
const listeners = ['http', 'peer', 'grpc'] as const;

export const isLoopbackUrl = (url: string): boolean => /^https:\/\/127(\.\d+){3}:/.test(url);

/** Returns the folder's configuration or a new one, with the options applied. It keeps the user's other settings. */
export async function planConfig(
  folder: NodeFolder,
  options: AddressOptions & { readonly join?: boolean },
): Promise<PlannedConfig> {
  const file = folder.config;
  const stored = existsSync(file) ? await parseContent(file, await readNodeConfigFile(file)) : undefined;
  if (stored !== undefined && (options.host ?? options.port ?? options.join) === undefined) return stored;
  const earlierHost = stored === undefined ? '127.0.0.1' : new URL(stored.parsed.advertised.api).hostname;
  const host = options.host === undefined ? earlierHost : await parseHost(options.host);
  const port = options.port ?? stored?.parsed.http.port ?? defaultPort;
  if (port < 1 || port > 65_533) throw createLocalError('--port must be from 1 to 65533');
  const base = stored?.content ?? defaults;
  // An address of one interface, such as a VPN's, must not open the others. A name may resolve differently for clients.
  const isOwn = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === host));
  const bound = isOwn || isLoopbackUrl(`https://${host}:${port}`) ? host : '0.0.0.0';
  const sections = listeners.map((name, at) => [
    name,
    { ...getObjectField(base, name), address: `${bound}:${port + at}`, advertise: `${host}:${port + at}` },
  ]);
  const name = `${host.slice(0, 56)}${port === defaultPort ? '' : `-${port}`}`;
  return await parseContent(file, {
    ...base,
    ...Object.fromEntries(sections),
    ...(options.join === true && !existsSync(folder.identity) && { node: { name }, join_token_file: 'join-token' }),
    node_certificate_names: [...new Set([...(stored?.parsed.certificateNames ?? ['localhost', '127.0.0.1']), host])],
  });
}

/** Returns a configuration in which the static seal of this name, and no other, has its key in `seal.key`. */
export async function assignSealKeyFile(
  folder: NodeFolder,
  { file, content, parsed }: PlannedConfig,
  sealName: string,
): Promise<PlannedConfig> {
  const displaced = listSealKeyFiles(parsed).filter((seal) => seal.file === folder.sealKey);
  const replacedNames = [sealName, ...displaced.map((seal) => seal.sealName)];
  const kept = [content['seal']]
    .flat()
    .filter(isJsonObject)
    .filter((seal) => !replacedNames.includes(formatValue(seal['name'] ?? seal['type'])));
  const assigned = { ...defaultSeal, ...(sealName !== defaultSealName && { name: sealName }) };
  return await parseContent(file, { ...content, seal: kept.length === 0 ? assigned : [...kept, assigned] });
}

/** Returns the key file to suggest for a restore. A replacement adds its seal last, so that key is the newest. */
export function suggestSealKeyFile(folder: NodeFolder, config: DynamicMembershipConfig): string {
  return listSealKeyFiles(config).at(-1)?.file ?? folder.sealKey;
}

const defaultSeal = { type: 'static', key_file: 'seal.key' };

const defaults: JsonObject = {
  node: { name: 'node-1' },
  data_dir: 'data',
  seal: defaultSeal,
  audit: [
    { type: 'file', path: 'audit/audit.log', rotate: { max_bytes: auditFileBytesMax, max_total_bytes: auditBytesMax } },
  ],
  log_level: 'warn',
  log_format: 'standard',
};

async function parseContent(file: string, content: JsonObject): Promise<PlannedConfig> {
  const { readStartConfig } = await import('@lockstep/server/node/config/read-config');
  const start = readStartConfig({ file, content });
  if (start.kind === 'dynamic' && content['data_dir'] === 'data') return { file, content, parsed: start.config };
  throw createLocalError(`${file} has members or another data_dir`, `Run: ${shell`lockstep server --config ${file}`}`);
}

async function parseHost(given: string): Promise<string> {
  const host = parseDnsName('--host', given.toLowerCase());
  if (host === 'localhost') return '127.0.0.1';
  const address = await lookup(host, 4).then(
    (found) => found.address,
    () => '0.0.0.0',
  );
  // The resolver also accepts abbreviated addresses, such as 127.1.
  if (address !== '0.0.0.0') return /^[\d.]+$/.test(host) ? address : host;
  throw createLocalError(
    `--host "${host}" has no address that a client can connect to`,
    "Give this machine's DNS name or IPv4 address.",
  );
}

/** Throws if a listener could not start, so that the node records no address that it cannot use. */
export async function requireFreePorts(config: DynamicMembershipConfig): Promise<void> {
  for (const { host, port } of listeners.map((name) => config[name])) {
    const server = createServer((socket) => socket.destroy()).listen(port, host);
    await once(server, 'listening').catch((error: unknown) => {
      const code = describeFileError(error);
      throw createLocalError(
        code === 'EADDRINUSE'
          ? `port ${port} is in use by another program`
          : `cannot listen on ${host}:${port} (${code})`,
        'The node needs three consecutive ports. Free them, or choose the first of three others with --port.',
      );
    });
    await once(server.close(), 'close');
  }
}
