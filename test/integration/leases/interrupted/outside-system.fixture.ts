import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { fileURLToPath } from 'node:url';
import type { PluginFile } from '@lockstep/contract/plugin-file';

/** Returns the configuration of the database plugin that connects to `FakeExternalSystem`. */
export function outsidePlugin(): PluginFile {
  const path = fileURLToPath(import.meta.resolve('@lockstep/engine-database/test-servers/outside-plugin.fixture'));
  return { name: 'outside', path, sha256: createHash('sha256').update(readFileSync(path)).digest('hex') };
}

/** Point at which a call can be paused: after the handshake, before it takes effect, or before its response. */
export type Gate = 'greeted' | 'asked' | 'done';

interface Held {
  readonly arrived: PromiseWithResolvers<void>;
  readonly released: PromiseWithResolvers<void>;
  readonly answered: PromiseWithResolvers<void>;
  readonly gate: Gate;
}

/** An account store that completes every call, however late, like a database that waits for a lock. */
export class OutsideSystem {
  readonly accounts: Set<string> = new Set();
  readonly #held = new Map<string, Held>();
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  async start(): Promise<string> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('the fake external system is not listening');
    return `http://127.0.0.1:${address.port}`;
  }

  async stop(): Promise<void> {
    this.release(() => true);
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }

  /** Returns the names of the accounts created for `role`. */
  accountsOf(role: string): readonly string[] {
    return [...this.accounts].filter((username) => roleOf(username) === role);
  }

  /** Pauses matching calls from process `pid` at `gate`. */
  hold(call: { readonly pid: number; readonly operation: string; readonly role: string }, gate: Gate): void {
    this.#held.set(`${call.pid} ${call.operation} ${call.role}`, {
      arrived: Promise.withResolvers(),
      released: Promise.withResolvers(),
      answered: Promise.withResolvers(),
      gate,
    });
  }

  /** Resolves when every held call has reached its pause point. */
  async allArrived(): Promise<void> {
    await Promise.all([...this.#held.values()].map(({ arrived }) => arrived.promise));
  }

  /** Resumes the matching calls. */
  release(which: (call: string) => boolean): void {
    for (const [call, held] of this.#held) if (which(call)) held.released.resolve();
  }

  /** Resolves when the matching calls have completed. */
  async allAnswered(which: (call: string) => boolean): Promise<void> {
    const asked = [...this.#held].filter(([call]) => which(call));
    await Promise.all(asked.map(([, held]) => held.answered.promise));
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [, word, operation = '', username = '', pid] = (request.url ?? '').split('/');
    const held = this.#held.get(`${pid} ${operation} ${roleOf(username)}`);
    const pass = async (gate: Gate): Promise<void> => {
      if (held?.gate !== gate) return;
      held.arrived.resolve();
      await held.released.promise;
    };
    response.on('close', () => (word === 'do' ? held?.answered.resolve() : undefined));
    if (word === 'greet') await pass('greeted');
    else {
      await pass('asked');
      if (operation === 'create') this.accounts.add(username);
      if (operation === 'revoke') this.accounts.delete(username);
      await pass('done');
    }
    response.end(operation === 'list' ? [...this.accounts].join(' ') : '');
  }
}

/** Extracts the role from a username of the form v-DISPLAYNAME-ROLE-RANDOM-TIME. */
function roleOf(username: string): string {
  return username.split('-')[2] ?? '';
}
