import type { Ready, Role } from '../raft/types.ts';

/** Logs this node's leadership changes and counts the elections that it starts. */
export class RoleTracker {
  readonly #log: (event: 'leader' | 'not-leader', fields: { readonly term: number }) => void;
  #role: Role = 'follower';
  electionsStarted = 0;
  leadershipsLost = 0;

  constructor(log: (event: 'leader' | 'not-leader', fields: { readonly term: number }) => void) {
    this.#log = log;
  }

  observe({ role, term }: Ready): void {
    if (role === this.#role) return;
    if (role === 'candidate') this.electionsStarted++;
    if (this.#role === 'leader') this.leadershipsLost++;
    if (role === 'leader') this.#log('leader', { term });
    else if (this.#role === 'leader') this.#log('not-leader', { term });
    this.#role = role;
  }
}
