import { execFileSync, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { createTemporaryFolder } from '../../support/temporary-folder.ts';

/**
 * - `reused`: only the connections that were opened in advance.
 * - `growing`: opens a connection whenever none is idle, which is Go's default.
 * - `new`: one connection for each request.
 */
export type ConnectionMode = 'reused' | 'growing' | 'new';

/** `served` is 200, and `shed` is the 503 of an overload. For `unsent`, the client lacked a connection or the time. */
type Outcome = 'served' | 'shed' | 'closed' | 'timeout' | 'unsent' | 'failed';

export interface LoadClientOptions {
  readonly url: string;
  readonly ca: string;
  readonly token?: string;
  /** A request with a body is a POST. */
  readonly body?: string | undefined;
  readonly mode: ConnectionMode;
  readonly localAddress?: string;
  /** Includes the TLS handshake. By default, only the request's timeout of five seconds applies. */
  readonly dialTimeoutSeconds?: number;
}

export type LoadPhase =
  /** Opens connections for the mode `reused`, and sends the request on each. */
  | { readonly clients: number; readonly connections: number }
  /** A closed loop: each client waits for its response. */
  | { readonly clients: number; readonly seconds: number }
  /** An open loop: each request is sent when it is due, and its latency counts from then. */
  | { readonly perSecond: number; readonly seconds: number };

export interface LoadResult {
  readonly outcomes: { readonly [outcome in Outcome]?: { readonly count: number; readonly p99Ms: number } };
  /** Requests served before the phase ended, per second. */
  readonly goodput: number;
}

export interface LoadClient extends Disposable {
  readonly run: (phase: LoadPhase) => Promise<LoadResult>;
}

/** Starts a process of the program from `buildLoadClient`. It keeps its connections between phases. */
export function startLoadClient(program: string, options: LoadClientOptions): LoadClient {
  const child = spawn(program, [JSON.stringify(options)], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    run: async (phase) => {
      child.stdin.write(`${JSON.stringify(phase)}\n`);
      const line = await lines.next();
      if (line.done === true) throw new Error('the load client exited');
      const result: LoadResult = JSON.parse(line.value);
      return result;
    },
    [Symbol.dispose]: () => void child.kill(),
  };
}

/** Compiles load-client.go, and returns the program's path. */
export function buildLoadClient(): string {
  const program = join(createTemporaryFolder('lockstep-overload-').path, 'load-client');
  execFileSync('go', ['build', '-o', program, 'load-client.go'], { cwd: import.meta.dirname });
  return program;
}

export function isAllServed({ outcomes }: LoadResult): boolean {
  return Object.keys(outcomes).join() === 'served';
}

export function formatLoad({ outcomes }: LoadResult): string {
  return Object.entries(outcomes)
    .map(([outcome, { count, p99Ms }]) => `${count} ${outcome} (p99 ${p99Ms} ms)`)
    .join(', ');
}
