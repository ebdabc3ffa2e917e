import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, request as sendHttpRequest, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { repositoryRoot } from '../../../scripts/source-tree.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { ReferenceServer } from '../../support/reference-server.ts';

export interface Servers {
  readonly source: ReferenceServer;
  readonly node: TestNode;
}

export interface ImportResult {
  /** The exit code, or null if the importer was killed. */
  readonly code: number | null;
  readonly findings: readonly { readonly path: string; readonly kind: string; readonly reason: string }[];
}

/** Delays the importer's requests to the cluster, from the one with the number `at`, until `action` has finished. */
export interface Interruption {
  readonly at: number;
  readonly action: (kill: () => void) => Promise<void>;
}

/** Runs `lockstep import vault --raw --json` with more arguments. */
export async function runImporter(
  { source, node }: Servers,
  args: string,
  interruption?: Interruption,
): Promise<ImportResult> {
  let count = 0;
  let interrupted = Promise.resolve();
  const relayed: Promise<void>[] = [];
  const relay = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const body = await buffer(request);
    await interrupted;
    if (child.killed) return;
    const { method = '', url = '', headers } = request;
    const reply = await new Promise<IncomingMessage>((resolve, reject) => {
      sendHttpRequest(`${node.http}${url}`, { method, headers }, resolve).on('error', reject).end(body);
    });
    response.writeHead(reply.statusCode ?? 502, reply.headers).end(await buffer(reply));
  };
  await using proxy = createServer((request, response) => {
    if (++count === interruption?.at) interrupted = interruption.action(() => child.kill('SIGKILL'));
    relayed.push(relay(request, response).catch(() => void response.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const env = {
    NODE_COMPILE_CACHE: join(repositoryRoot, 'node_modules', '.cache', 'node'),
    VAULT_ADDR: source.address,
    VAULT_TOKEN: source.rootToken,
    LOCKSTEP_ADDR: `http://127.0.0.1:${Reflect.get(Object(proxy.address()), 'port')}`,
    LOCKSTEP_TOKEN: node.rootToken,
  };
  const main = join(repositoryRoot, 'scripts/bundle/cli.cjs');
  const all = [main, 'import', 'vault', '--raw', '--json', ...args.split(' ').filter(Boolean)];
  const child = spawn(process.execPath, all, { env, stdio: ['ignore', 'pipe', 'pipe'] });
  let printed = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => (printed += text));
  const [errors] = await Promise.all([buffer(child.stderr), once(child, 'close')]);
  proxy.closeAllConnections();
  await Promise.all([interrupted, ...relayed]);
  assert(child.killed || child.exitCode === 0 || child.exitCode === 2, `the importer failed: ${errors.toString()}`);
  return { code: child.exitCode, findings: printed === '' || child.killed ? [] : JSON.parse(printed).findings };
}
