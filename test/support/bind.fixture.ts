import { spawnSync } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { reservePorts } from './cluster/ports.ts';
import { startServerProgram } from './server-program.ts';
import { createTemporaryFolder } from './temporary-folder.ts';

export interface BindServer extends Disposable {
  /** `127.0.0.1:PORT`, for TCP and UDP. */
  readonly server: string;
  /** Returns the sorted TXT values at a name, after any CNAME. */
  readonly listTxtValues: (name: string) => Promise<readonly string[]>;
}

export const hasBind: boolean = spawnSync('named', ['-v']).status === 0;

/** The secret of every key, in base64. */
export const tsigSecret: string = btoa('a made-up TSIG secret for tests.');

/** The keys that may change TXT records, with their algorithms. The key `read-only` may change nothing. */
const algorithmsByKey = { acme: 'hmac-sha256', 'acme-384': 'hmac-sha384', 'acme-512': 'hmac-sha512' };

/**
 * Runs BIND on loopback as the primary server of `zones`. It is also a resolver, which follows a CNAME from one of them
 * to another. It has its own root zone, so it never asks another server.
 *
 * @param zones - The lines of each zone's file, after its SOA record and its NS records `ns1` and `ns2`.
 */
export async function startBind(zones: { readonly [zone: string]: readonly string[] }): Promise<BindServer> {
  const folder = createTemporaryFolder('lockstep-bind-');
  const { http: port } = await reservePorts();
  const grants = Object.keys(algorithmsByKey).map((key) => `grant ${key} zonesub TXT;`);
  const config = [
    `options { directory "${folder.path}"; pid-file none; session-keyfile none; notify no; dnssec-validation no;`,
    `  listen-on port ${port} { 127.0.0.1; }; listen-on-v6 { none; }; recursion yes; };`,
    'controls { };',
  ];
  for (const [key, algorithm] of Object.entries({ ...algorithmsByKey, 'read-only': 'hmac-sha256' }))
    config.push(`key ${key} { algorithm ${algorithm}; secret "${tsigSecret}"; };`);
  for (const [zone, records] of Object.entries({ '.': [], ...zones })) {
    const start = ['$TTL 10', '@ SOA ns1 admin 1 60 60 600 10', '@ NS ns1', '@ NS ns2'];
    const lines = [...start, 'ns1 A 127.0.0.1', 'ns2 A 127.0.0.1', ...records];
    writeFileSync(join(folder.path, `zone-${zone}`), `${lines.join('\n')}\n`);
    config.push(`zone "${zone}" { type primary; file "zone-${zone}"; update-policy { ${grants.join(' ')} }; };`);
  }
  writeFileSync(join(folder.path, 'named.conf'), config.join('\n'));
  const command = ['named', '-g', '-4', '-n', '1', '-c', join(folder.path, 'named.conf')];
  const program = await startServerProgram(command, folder, /\d running$/m);
  const server = `127.0.0.1:${port}`;
  return { ...program, server, listTxtValues: (name) => resolveTxtValues(server, name) };
}

/** Asks a server for the TXT values at a name, with a DNS client that is not ours. */
export async function resolveTxtValues(server: string, name: string): Promise<readonly string[]> {
  const resolver = new Resolver();
  resolver.setServers([server]);
  const records = await resolver.resolveTxt(name).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOTFOUND' || error.code === 'ENODATA') return [];
    throw error;
  });
  return records.map((parts) => parts.join('')).toSorted();
}
