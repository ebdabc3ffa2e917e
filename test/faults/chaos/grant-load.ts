import type { Client } from '@lockstep/client/client';
import type { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { revocationMethods, createGrant, prepareGrants } from '../grants/grant.ts';
import { type ProbeResult, sendProbe, type AccessProbe } from '../grants/access-probe.ts';
import { singleAttemptDeadlineMs } from './limits.ts';
import { openRetryingClients } from './retrying-clients.ts';
import { pickRandom } from '../../support/wait.ts';

/** Number of requests sent with a token before its access is revoked, and again afterwards. */
const probeCount = 4;

/**
 * Workload that grants and revokes access. No node may deny the token before the revocation, regardless of clock skew,
 * or accept it after the revocation is acknowledged.
 */
export class GrantLoad {
  readonly counts = { made: 0, taken: 0, denied: 0, inconclusive: 0 };
  readonly violations: string[] = [];
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  async runOnce(root: Client, clients: readonly Client[]): Promise<boolean> {
    const change = pickRandom(revocationMethods, this.#random);
    const name = `grant-${this.counts.made++}`;
    const grant = await ignoreFailure(createGrant(root, change, name));
    if (grant === undefined) return false;
    if ((await this.#probe(grant.probe, clients)).includes('denied'))
      this.violations.push(`${name} was denied before "${change}"`);
    if ((await ignoreFailure(grant.revoke(root).then(() => true))) === undefined) return false;
    this.counts.taken++;
    for (const response of await this.#probe(grant.probe, clients)) {
      if (response === 'served') this.violations.push(`${name} was served after "${change}" was acknowledged`);
      else this.counts[response]++;
    }
    return true;
  }

  #probe(use: AccessProbe, clients: readonly Client[]): Promise<readonly ProbeResult[]> {
    const selected = Array.from({ length: probeCount }, () => pickRandom(clients, this.#random));
    return Promise.all(selected.map((client) => sendProbe(client, use, singleAttemptDeadlineMs)));
  }
}

/** Returns undefined if the operation was refused or its outcome is unknown, since there is then nothing to verify. */
function ignoreFailure<T>(promise: Promise<T>): Promise<T | undefined> {
  return promise.catch(() => undefined);
}

export async function enableGrants(cluster: DevCluster): Promise<void> {
  const clients = openRetryingClients(cluster);
  await prepareGrants(pickRandom(clients, () => 0)).finally(() => {
    for (const client of clients) client.close();
  });
}
