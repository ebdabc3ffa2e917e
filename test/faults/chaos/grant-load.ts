import type { Client } from '@lockstep/client/client';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { revocationMethods, grantRevocableAccess, setUpRevocationFixtures } from '../grants/grant.ts';
import { type AccessProbeResult, sendAccessProbe, type AccessProbe } from '../grants/access-probe.ts';
import { singleAttemptClientDeadlineMs } from './limits.ts';
import { openRetryingClients } from './retrying-clients.ts';
import { pickRandom } from '../../support/wait.ts';

/** Number of requests sent with a token before its access is revoked, and again afterwards. */
const probeCount = 4;

/**
 * Workload that grants and revokes access. Before the revocation, no node may deny the token, even with clock skew.
 * After the revocation is acknowledged, no node may accept the token.
 */
export class AccessRevocationWorkload {
  readonly counts = { made: 0, taken: 0, denied: 0, inconclusive: 0 };
  readonly violations: string[] = [];
  readonly #random: () => number;

  constructor(random: () => number) {
    this.#random = random;
  }

  async runOnce(root: Client, clients: readonly Client[]): Promise<boolean> {
    const change = pickRandom(revocationMethods, this.#random);
    const name = `grant-${this.counts.made++}`;
    const grant = await ignoreFailure(grantRevocableAccess(root, change, name));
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

  #probe(use: AccessProbe, clients: readonly Client[]): Promise<readonly AccessProbeResult[]> {
    const selected = Array.from({ length: probeCount }, () => pickRandom(clients, this.#random));
    return Promise.all(selected.map((client) => sendAccessProbe(client, use, singleAttemptClientDeadlineMs)));
  }
}

/** Returns undefined if the operation was refused or its outcome is unknown, since there is then nothing to verify. */
function ignoreFailure<T>(promise: Promise<T>): Promise<T | undefined> {
  return promise.catch(() => undefined);
}

export async function setUpAccessRevocationWorkload(cluster: TestCluster): Promise<void> {
  const clients = openRetryingClients(cluster);
  await setUpRevocationFixtures(pickRandom(clients, () => 0)).finally(() => {
    for (const client of clients) client.close();
  });
}
