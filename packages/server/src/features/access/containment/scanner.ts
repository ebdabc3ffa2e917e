// There is no index by link, so the leader scans all tokens, leases and stored credentials, and revokes the matches in
// batches. A lease stays listed until its revocation has succeeded. Meanwhile the status says what the revocation waits
// for, such as a database or `lockstep lease resume`.
//
// A credential that cannot be revoked keeps only its own containments unfinished. A mount that cannot be read keeps all
// of them unfinished, but the scan still revokes the credentials of other mounts.
import {
  containmentPrefix,
  endingIndexPrefix,
  parseContainmentKey,
  readContainment,
  readContainmentCounter,
  readScan,
} from '@lockstep/auth/token/containment/records';
import type { ContainmentScan } from '@lockstep/auth/token/facts.generated';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { Runtime } from '../../../request/runtime/runtime.ts';
import { type Credential, findLoginPrincipal, type ScanCall } from '../../../background/credential-scans.ts';
import { countNames } from '../inventory/holdings.ts';
import { writeLoggedContainments } from './logged-blocks.ts';
import { CredentialTally, toCredentialList } from './credential-tally.ts';
import { rescanPauseFactor } from './limits.ts';
import { type RevocationResult, revokeMatching } from './revoke-matching.ts';
import { decodeScannedCredentials } from './status.ts';
import { findContainmentScope, getStore, toFactRecord } from './store.ts';

/** An unfinished containment, as it was when the scan began. */
interface Target {
  readonly tally: CredentialTally;
  readonly scan: ContainmentScan;
  readonly version: number;
}

const failureAdvice = "It is repeated. The cluster's operators find the cause with `lockstep doctor`.";
/**
 * The problems that keep a containment unfinished. They name nothing, because the cause can lie in another namespace.
 */
const scanProblems = {
  reading: `The last scan could not read all credentials. ${failureAdvice}`,
  revoking: `The last scan could not revoke some credentials. ${failureAdvice}`,
};

/**
 * Revokes the credentials of all unfinished containments in one scan of the cluster. It repeats the
 * scan until one finds nothing. No credential can derive from a blocked one, so a new leader simply starts again.
 */
export class ContainmentScanner {
  readonly #runtime: Runtime;
  /** The restore whose containments are in the state. */
  #writtenIndex = 0;
  /** Monotonic time before which only a new containment starts a scan. */
  #pausedUntilMs = 0;
  #pauseFactor: number = rescanPauseFactor.min;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Runs a scan if one is due. Returns true if it has revoked anything. */
  async run(signal: AbortSignal): Promise<boolean> {
    const runtime = this.#runtime;
    const { restoredIndex } = runtime;
    if (restoredIndex !== this.#writtenIndex)
      await runtime.jobFailures.attempt('the recording of containments after a restore', async () => {
        await writeLoggedContainments(runtime);
        this.#writtenIndex = restoredIndex;
      });
    if (readContainmentCounter(getStore(runtime), 'ending') === 0) return false;
    const startMs = performance.now();
    const call = { now: await runtime.confirmRead(startMs + requestDeadlineMs), signal };
    const targets = await this.#listTargets();
    if (startMs < this.#pausedUntilMs && targets.every(({ scan }) => scan.scannedMs > 0)) return false;
    const result = await this.#revokeMatching(call, targets);
    const { hasRevoked } = result;
    for (const target of targets) {
      const { tally, scan } = target;
      const name = `the containment ${tally.scope.path}${parseContainmentKey(scan.key).id}`;
      const problems = [
        ...(result.isComplete ? [] : [scanProblems.reading]),
        ...(result.failed.has(tally) ? [scanProblems.revoking] : []),
      ];
      await runtime.jobFailures.attempt(`the update of ${name}`, () =>
        this.#storeScan(target, { problems, scannedMs: call.now }),
      );
    }
    this.#pausedUntilMs = hasRevoked ? 0 : performance.now() + this.#pauseFactor * (performance.now() - startMs);
    this.#pauseFactor = Math.min(this.#pauseFactor + 1, rescanPauseFactor.max);
    return hasRevoked;
  }

  async #listTargets(): Promise<readonly Target[]> {
    const runtime = this.#runtime;
    const state = getStore(runtime);
    const targets: Target[] = [];
    for await (const entry of scanKeys(state, endingIndexPrefix)) {
      const key = entry.slice(endingIndexPrefix.length);
      const containment = readContainment(state, key);
      const scope = containment && findContainmentScope(runtime, containment);
      if (containment === undefined || scope === undefined) continue;
      const tally = new CredentialTally(containment, scope);
      targets.push({ tally, scan: readScan(state, key), version: state.version(containmentPrefix + key) });
    }
    return targets;
  }

  #revokeMatching(call: ScanCall, targets: readonly Target[]): Promise<RevocationResult<CredentialTally>> {
    const runtime = this.#runtime;
    const byPrincipal = Map.groupBy(
      targets.flatMap(({ tally }) => tally.containment.principals.map((principal) => ({ principal, tally }))),
      ({ principal }) => principal,
    );
    const match = (credential: Credential): readonly CredentialTally[] => {
      const principals = [findLoginPrincipal(credential) ?? '', ...credential.links.map(({ principal }) => principal)];
      const tallies = new Set(principals.flatMap((one) => byPrincipal.get(one) ?? []).map(({ tally }) => tally));
      return [...tallies].filter((tally) => tally.add(runtime, credential));
    };
    return revokeMatching(runtime, { kind: 'contained', call, match });
  }

  async #storeScan(
    { tally, scan, version }: Target,
    result: Pick<ContainmentScan, 'problems' | 'scannedMs'>,
  ): Promise<void> {
    const runtime = this.#runtime;
    const ending = toCredentialList(tally.ending);
    const before = decodeScannedCredentials(scan);
    const revoked = { ...before.revoked };
    for (const name of Object.values(countNames))
      revoked[name] += Math.max(0, tally.ending.counts[name] - before.ending.counts[name]);
    const credentialsJson = JSON.stringify({ ending, spared: toCredentialList(tally.spared), revoked });
    const isFinished = ending.total === 0 && result.problems.length === 0;
    const isUnchanged = credentialsJson === scan.credentialsJson && result.problems.join() === scan.problems.join();
    if (scan.scannedMs > 0 && !isFinished && isUnchanged) return;
    this.#pauseFactor = rescanPauseFactor.min;
    // A containment that was widened during this scan needs another.
    const key = containmentPrefix + scan.key;
    if (getStore(runtime).version(key) !== version) return;
    const fact = { ...scan, ...result, type: 'containmentScanned', credentialsJson, isFinished } as const;
    const expects = [{ kind: 'unchanged', mount: clusterMounts.token, key, version }] as const;
    await runtime.recordFacts({ facts: [toFactRecord(runtime, fact)], expects });
  }
}
