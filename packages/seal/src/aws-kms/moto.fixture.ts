import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** A local instance of moto, the AWS emulator. */
export interface MotoServer {
  readonly endpoint: string;
  /** Creates a KMS key and returns its ID. */
  readonly createKey: () => Promise<string>;
  readonly request: (operation: string, body: object) => Promise<{ readonly [name: string]: unknown }>;
  readonly close: () => Promise<void>;
}

/** Startup timeout. moto normally starts in 2 seconds but can take 20 on a busy machine. */
const readyWithinMs = 60_000;
const pollIntervalMs = 40;

/** Returns the `moto_server` command, or undefined if it is not installed. `.ci/run setup` installs it. */
export function findMotoServerCommand(): string | undefined {
  const program = process.env['MOTO_SERVER'] ?? 'moto_server';
  return spawnSync(program, ['--help'], { stdio: 'ignore' }).status === 0 ? program : undefined;
}

export async function startMoto(program: string): Promise<MotoServer> {
  const port = await freePort();
  const endpoint = `http://127.0.0.1:${port}`;
  const server = spawn(program, ['-H', '127.0.0.1', '-p', String(port)], { stdio: 'ignore' });
  await waitUntilReady(endpoint, server);
  const request = async (operation: string, body: object): Promise<{ readonly [name: string]: unknown }> => {
    const response = await fetch(endpoint, {
      method: 'POST',
      headers: {
        'Content-Type': 'application/x-amz-json-1.1',
        'X-Amz-Target': `TrentService.${operation}`,
        Authorization:
          'AWS4-HMAC-SHA256 Credential=test/20260101/eu-central-1/kms/aws4_request, SignedHeaders=host, Signature=0',
      },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`moto: ${operation}: ${text}`);
    return text === '' ? {} : JSON.parse(text);
  };
  return {
    endpoint,
    request,
    createKey: async () => {
      const { KeyMetadata: created } = await request('CreateKey', {});
      return String(Object(created).KeyId);
    },
    close: async () => {
      if (server.exitCode !== null || server.signalCode !== null) return;
      const ended = once(server, 'exit');
      server.kill('SIGKILL');
      await ended;
    },
  };
}

async function waitUntilReady(endpoint: string, server: ChildProcess): Promise<void> {
  const deadline = performance.now() + readyWithinMs;
  while (server.exitCode === null && performance.now() < deadline) {
    try {
      await fetch(`${endpoint}/moto-api/`);
      return;
    } catch {
      await new Promise((resolve) => setTimeout(resolve, pollIntervalMs));
    }
  }
  server.kill('SIGKILL');
  throw new Error('moto did not become ready');
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const address = server.address();
  server.close();
  await once(server, 'close');
  if (address === null || typeof address === 'string') throw new Error('a listening server has a port');
  return address.port;
}
