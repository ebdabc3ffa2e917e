import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonObject } from '@lockstep/client/client';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import type { TestNode } from '@lockstep/test/support/cluster/test-node';
import { run } from '../../program/program.ts';

/** A real node, and the CLI for it. */
export interface ClusterFileHarness {
  readonly node: TestNode;
  /** Runs a command line. If `content` is given, it is passed as the cluster file. A string is its text. */
  readonly lockstep: (
    line: string,
    content?: object | string,
    token?: string,
  ) => Promise<{ readonly code: number; readonly out: string; readonly err: string }>;
  /** Writes as root and returns the response's data. Throws if the write fails. */
  readonly write: (path: string, body?: JsonObject) => Promise<JsonObject>;
  /** Starts a proxy to the node. If `intercept` returns a status, the proxy answers the request with it. */
  readonly startProxy: (intercept: Interceptor) => Promise<AsyncDisposable & { readonly address: string }>;
  readonly close: () => Promise<void>;
}

type Interceptor = (request: IncomingMessage) => number | undefined | Promise<number | undefined>;

export async function openClusterFileHarness(
  ...options: Parameters<typeof startTestNode>
): Promise<ClusterFileHarness> {
  const node = await startTestNode(...options);
  const home = mkdtempSync(join(tmpdir(), 'lockstep-cluster-file-'));
  const file = join(home, 'cluster.yaml');
  return {
    node,
    lockstep: async (line, content, token = node.rootToken) => {
      writeFileSync(file, typeof content === 'string' ? content : JSON.stringify(content ?? {}));
      const result = { out: '', err: '' };
      const code = await run([...line.split(' '), ...(content === undefined ? [] : ['-f', file])], {
        print: (text) => (result.out += text),
        printError: (text) => (result.err += text),
        readStdin: async () => '',
        promptHidden: undefined,
        environment: { VAULT_ADDR: node.http, VAULT_TOKEN: token },
        homeDirectory: home,
      });
      return { code, ...result };
    },
    write: async (path, body = {}) => {
      const response = await node.call('POST', path, { body });
      if (response.status >= 300) throw new Error(`${path}: ${response.text}`);
      return Object(response.body['data'] ?? response.body['auth']);
    },
    startProxy: (intercept) => startProxy(node.http, intercept),
    close: async () => {
      await node.close();
      rmSync(home, { recursive: true });
    },
  };
}

async function startProxy(target: string, intercept: Interceptor): ReturnType<ClusterFileHarness['startProxy']> {
  const server = createServer((incoming, outgoing) => {
    const forward = (status: number | undefined): void => {
      if (status !== undefined) return void outgoing.writeHead(status).end('{"errors":["intercepted"]}');
      const { method, headers, url } = incoming;
      incoming.pipe(
        request(`${target}${url}`, { method, headers }, (response) =>
          response.pipe(outgoing.writeHead(response.statusCode ?? 502, response.headers)),
        ),
      );
    };
    Promise.resolve(intercept(incoming)).then(forward, () => forward(500));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `http://127.0.0.1:${Object(server.address()).port}`,
    [Symbol.asyncDispose]: async () => {
      server.closeAllConnections();
      await server[Symbol.asyncDispose]();
    },
  };
}
