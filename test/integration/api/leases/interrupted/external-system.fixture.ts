import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { fileURLToPath } from 'node:url';
import type { PluginFile } from '@lockstep/contract/plugin-file';

/** Returns the configuration of the database plugin that connects to `FakeExternalSystem`. */
export function getExternalSystemPlugin(): PluginFile {
  const path = fileURLToPath(import.meta.resolve('@lockstep/engine-database/test-servers/external-plugin.fixture'));
  return { name: 'outside', path, sha256: createHash('sha256').update(readFileSync(path)).digest('hex') };
}

/** Point at which a call can be paused: after the handshake, before it takes effect, or before its response. */
export type ExternalCallPausePoint = 'connected' | 'received' | 'done';

interface HeldCall {
  readonly arrived: PromiseWithResolvers<void>;
  readonly released: PromiseWithResolvers<void>;
  readonly completed: PromiseWithResolvers<void>;
  readonly gate: ExternalCallPausePoint;
}

/**
 * A fake database of user accounts. Tests can pause a call, which then takes effect late, like a statement that waits
 * for a lock.
 */
export class FakeExternalSystem {
  readonly accounts: Set<string> = new Set();
  readonly #held = new Map<string, HeldCall>();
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
  listAccounts(role: string): readonly string[] {
    return [...this.accounts].filter((username) => parseRole(username) === role);
  }

  /** Pauses calls with the given process ID, operation and role. `gate` selects the point at which they pause. */
  hold(
    call: { readonly pid: number; readonly operation: string; readonly role: string },
    gate: ExternalCallPausePoint,
  ): void {
    this.#held.set(`${call.pid} ${call.operation} ${call.role}`, {
      arrived: Promise.withResolvers(),
      released: Promise.withResolvers(),
      completed: Promise.withResolvers(),
      gate,
    });
  }

  /** Resolves when every call registered with `hold` has reached its pause point. */
  async allArrived(): Promise<void> {
    await Promise.all([...this.#held.values()].map(({ arrived }) => arrived.promise));
  }

  /** Resumes the matching calls. */
  release(matches: (call: string) => boolean): void {
    for (const [call, held] of this.#held) if (matches(call)) held.released.resolve();
  }

  /** Resolves when the matching calls have completed. */
  async allCompleted(matches: (call: string) => boolean): Promise<void> {
    const selected = [...this.#held].filter(([call]) => matches(call));
    await Promise.all(selected.map(([, held]) => held.completed.promise));
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [, action, operation = '', username = '', pid] = (request.url ?? '').split('/');
    const held = this.#held.get(`${pid} ${operation} ${parseRole(username)}`);
    const pass = async (gate: ExternalCallPausePoint): Promise<void> => {
      if (held?.gate !== gate) return;
      held.arrived.resolve();
      await held.released.promise;
    };
    response.on('close', () => (action === 'do' ? held?.completed.resolve() : undefined));
    if (action === 'greet') await pass('connected');
    else {
      await pass('received');
      if (operation === 'create') this.accounts.add(username);
      if (operation === 'revoke') this.accounts.delete(username);
      await pass('done');
    }
    response.end(operation === 'list' ? [...this.accounts].join(' ') : '');
  }
}

/** Extracts the role from a username of the form v-DISPLAYNAME-ROLE-RANDOM-TIME. */
function parseRole(username: string): string {
  return username.split('-')[2] ?? '';
}
