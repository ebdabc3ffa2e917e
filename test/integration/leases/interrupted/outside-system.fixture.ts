import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { fileURLToPath } from 'node:url';
import type { PluginFile } from '@lockstep/contract/plugin-file';

/** What nodes know it by. */
export function outsidePlugin(): PluginFile {
  const path = fileURLToPath(import.meta.resolve('@lockstep/engine-database/test-servers/outside-plugin.fixture'));
  return { name: 'outside', path, sha256: createHash('sha256').update(readFileSync(path)).digest('hex') };
}

/** Where a call can be made to wait: after the greeting, before it is done, or before it is answered. */
export type Gate = 'greeted' | 'asked' | 'done';

interface Held {
  readonly arrived: PromiseWithResolvers<void>;
  readonly released: PromiseWithResolvers<void>;
  readonly answered: PromiseWithResolvers<void>;
  readonly gate: Gate;
}

/** A system that has accounts, and does what it was asked however long that takes, as a database does that waits for a lock. */
export class OutsideSystem {
  readonly accounts: Set<string> = new Set();
  readonly #held = new Map<string, Held>();
  readonly #server = createServer((request, response) => void this.#serve(request, response));

  async start(): Promise<string> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('the system does not listen');
    return `http://127.0.0.1:${address.port}`;
  }

  async stop(): Promise<void> {
    this.release(() => true);
    this.#server.closeAllConnections();
    this.#server.close();
    await once(this.#server, 'close');
  }

  /** Names of accounts by the role that they were made by. */
  accountsOf(role: string): readonly string[] {
    return [...this.accounts].filter((username) => roleOf(username) === role);
  }

  /** Calls of the process `pid` wait at `gate`. */
  hold(call: { readonly pid: number; readonly operation: string; readonly role: string }, gate: Gate): void {
    this.#held.set(`${call.pid} ${call.operation} ${call.role}`, {
      arrived: Promise.withResolvers(),
      released: Promise.withResolvers(),
      answered: Promise.withResolvers(),
      gate,
    });
  }

  /** Resolves when every call that is held has come. */
  async allArrived(): Promise<void> {
    await Promise.all([...this.#held.values()].map(({ arrived }) => arrived.promise));
  }

  /** Lets calls go on. */
  release(which: (call: string) => boolean): void {
    for (const [call, held] of this.#held) if (which(call)) held.released.resolve();
  }

  /** Resolves when these calls have their answer. */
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

/** As accounts of plugins are named: v-WHO-ROLE-RANDOM-TIME. */
function roleOf(username: string): string {
  return username.split('-')[2] ?? '';
}
