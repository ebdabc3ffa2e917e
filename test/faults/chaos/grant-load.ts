import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { changes, makeGrant, prepareGrants } from '../grants/grant.ts';
import { type Answer, tryUse, type Use } from '../grants/use.ts';
import { singleDeadlineMs } from './limits.ts';
import { openPatientClients } from './patient-clients.ts';
import { pick } from '../../support/wait.ts';

/** Number of requests sent with a token before its access is revoked, and again afterwards. */
const questionsMax = 4;

/**
 * Workload that grants and revokes access. No node may deny the token before the revocation, regardless of clock skew,
 * or accept it after the revocation is acknowledged.
 */
export class GrantLoad {
  readonly counts = { made: 0, taken: 0, denied: 0, unserved: 0 };
  readonly violations: string[] = [];
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  async once(root: Client, clients: readonly Client[]): Promise<boolean> {
    const change = pick(changes, this.#random);
    const name = `grant-${this.counts.made++}`;
    const grant = await certain(makeGrant(root, change, name));
    if (grant === undefined) return false;
    if ((await this.#ask(grant.use, clients)).includes('denied'))
      this.violations.push(`${name} was denied before "${change}"`);
    if ((await certain(grant.take(root).then(() => true))) === undefined) return false;
    this.counts.taken++;
    for (const answer of await this.#ask(grant.use, clients)) {
      if (answer === 'served') this.violations.push(`${name} was served after "${change}" was acknowledged`);
      else this.counts[answer]++;
    }
    return true;
  }

  #ask(use: Use, clients: readonly Client[]): Promise<readonly Answer[]> {
    const asked = Array.from({ length: questionsMax }, () => pick(clients, this.#random));
    return Promise.all(asked.map((client) => tryUse(client, use, singleDeadlineMs)));
  }
}

/** Returns undefined if the operation was refused or its outcome is unknown, since there is then nothing to verify. */
function certain<T>(made: Promise<T>): Promise<T | undefined> {
  return made.catch(() => undefined);
}

export async function enableGrants(cluster: DevCluster): Promise<void> {
  const clients = openPatientClients(cluster);
  await prepareGrants(pick(clients, () => 0)).finally(() => {
    for (const client of clients) client.close();
  });
}
