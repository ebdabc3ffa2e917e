import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';

/** A request received by the stub node. */
export interface StubRequest {
  readonly operation: string;
  readonly path: string;
  readonly data: { readonly [name: string]: unknown };
  readonly token: string | undefined;
  readonly namespace: string | undefined;
}

/** The stub node's response. An object body is sent as JSON, a string as a PEM file. */
export interface StubResponse {
  readonly status: number;
  readonly body?: object | string;
  readonly code?: string;
  readonly subcode?: string;
  readonly field?: string;
}

export interface TestNode {
  readonly address: string;
  readonly close: () => Promise<void>;
}

/** Starts a stub node for CLI tests, over plain HTTP on loopback. */
export async function openTestNode(respond: (request: StubRequest) => StubResponse): Promise<TestNode> {
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk.toString();
    });
    request.on('end', () => send(response, respond(parseRequest(request, body))));
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('the node has no port');
  return {
    address: `127.0.0.1:${address.port}`,
    close: async () => {
      server.closeAllConnections();
      await new Promise((resolve) => {
        server.close(resolve);
      });
    },
  };
}

const operations: { readonly [method: string]: string } = {
  PUT: 'write',
  PATCH: 'patch',
  DELETE: 'delete',
  GET: 'read',
};

function parseRequest(request: IncomingMessage, body: string): StubRequest {
  const [path = '', query] = (request.url ?? '').split('?');
  const { list, scan, ...parameters } = Object.fromEntries(new URLSearchParams(query));
  const header = (name: string): string | undefined => request.headers[name]?.toString();
  return {
    operation: list === 'true' ? 'list' : scan === 'true' ? 'scan' : (operations[request.method ?? ''] ?? ''),
    path: decodeURIComponent(path.replace('/v1/', '')),
    data: body === '' ? parameters : JSON.parse(body),
    token: header('x-vault-token'),
    namespace: header('x-vault-namespace'),
  };
}

function send(response: ServerResponse, { status, body, code, subcode, field }: StubResponse): void {
  const type = typeof body === 'string' ? 'application/x-pem-file' : 'application/json';
  response.writeHead(status, {
    'X-Lockstep-Epoch': 'stub:0',
    ...(body === undefined ? {} : { 'Content-Type': type }),
    ...(code === undefined ? {} : { 'X-Lockstep-Error': code }),
    ...(subcode === undefined ? {} : { 'X-Lockstep-Subcode': subcode }),
    ...(field === undefined ? {} : { 'X-Lockstep-Field': field }),
  });
  response.end(typeof body === 'object' ? JSON.stringify(body) : body);
}
