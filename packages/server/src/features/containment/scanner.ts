import { hasBlocksKey } from '@lockstep/auth/token/containment/blocks';
import {
  containmentPrefix,
  endingIndexPrefix,
  parseContainmentKey,
  readContainment,
  readContainmentCounter,
  readItem,
  readScan,
} from '@lockstep/auth/token/containment/records';
import type { ContainmentScan } from '@lockstep/auth/token/facts.generated';
import { rootNamespace } from '@lockstep/contract/ids';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { filterYielding } from '@lockstep/contract/work-budget';
import type { Consensus } from '@lockstep/core/port';
import { clusterMounts } from '@lockstep/storage/mounts';
import { requestDeadlineMs } from '../../limits.ts';
import { recordInBatches } from '../../request/batches.ts';
import type { Runtime } from '../../request/runtime.ts';
import { getTenantId } from '../../request/scope.ts';
import { type Credential, findLoginPrincipal } from '../inventory/credentials.ts';
import { countNames } from '../inventory/holdings.ts';
import type { FlushMembers, MemberFlush } from '../inventory/uses/evidence.ts';
import { listUnwrittenContainments, writeContainmentsBack } from './carryover.ts';
import { CredentialTally, toCredentialList } from './credential-tally.ts';
import { isExternalLoginItem } from './external-credentials.ts';
import { findItems, type ItemSearch, tooManyItemsProblem } from './item-finder.ts';
import { listingDurationMsMax, recordsPerBatchMax, rescanPauseFactor } from './limits.ts';
import { explainOutsideTrust } from './outside-logins.ts';
import { type RevocationResult, revokeMatching } from './revoke-matching.ts';
import { decodeScannedCredentials } from './status.ts';
import { countRoom, findContainmentScope, getStore, toFactRecord } from './store.ts';
import { findApprovalEndMs, SuspensionMonitor } from './suspension-monitor.ts';
import { UnlinkedCredentials } from './unlinked-credentials.ts';

interface ScannerOptions {
  readonly runtime: Runtime;
  readonly flushMembers: FlushMembers;
  readonly consensus: Pick<Consensus, 'status'>;
}

/** An unfinished containment, as it was when the scan began. */
interface Target {
  readonly tally: CredentialTally;
  readonly scan: ContainmentScan;
  readonly version: number;
}

type ScanResult = RevocationResult<CredentialTally> & Pick<ItemSearch, 'unlinked'>;

const failureAdvice = "It is repeated. The cluster's operators find the cause with `lockstep doctor`.";
/** The problems that keep a containment unfinished. They name nothing, because the cause can lie in another namespace. */
const scanProblems = {
  reading: `The last scan could not read all credentials. ${failureAdvice}`,
  revoking: `The last scan could not revoke some credentials. ${failureAdvice}`,
  listing: `The last scan could not complete the lists. ${failureAdvice}`,
};
const isScanProblem = (problem: string): boolean => Object.values(scanProblems).includes(problem);

/**
 * Revokes the credentials of all unfinished containments in one scan of the cluster, and lists their items. It repeats the
 * scan until one finds nothing. No credential can derive from a blocked one, so a new leader simply starts again.
 */
export class ContainmentScanner {
  readonly #options: ScannerOptions;
  readonly #suspensions: SuspensionMonitor;
  /** The restore whose containments are in the state. */
  #writtenIndex = 0;
  /** Monotonic time of the last turn of each unfinished containment and of its tenant, by key or namespace ID. */
  #servedMs = new Map<string, number>();
  /** Monotonic time before which only a new containment starts a scan. */
  #pausedUntilMs = 0;
  #pauseFactor: number = rescanPauseFactor.min;

  constructor(options: ScannerOptions) {
    this.#options = options;
    this.#suspensions = new SuspensionMonitor(options.runtime);
  }

  /** Runs a scan if one is due. Returns true if it has revoked anything. */
  async run(signal: AbortSignal): Promise<boolean> {
    const { runtime } = this.#options;
    const { restoredIndex } = runtime;
    if (restoredIndex !== this.#writtenIndex)
      await runtime.jobFailures.attempt('the recording of containments after a restore', async () => {
        await writeContainmentsBack(runtime, await listUnwrittenContainments(runtime));
        this.#writtenIndex = restoredIndex;
      });
    if (readContainmentCounter(getStore(runtime), 'ending') === 0) {
      if (getStore(runtime).get(hasBlocksKey) !== undefined) await this.#checkSuspensions(signal);
      return false;
    }
    const startMs = performance.now();
    const call = { now: await runtime.confirmRead(startMs + requestDeadlineMs), signal };
    const targets = await this.#listTargets();
    const isChecked = await this.#checkSuspensions(signal);
    if (startMs < this.#pausedUntilMs && targets.every(({ scan }) => scan.scannedMs > 0)) return false;
    const result = await this.#revokeMatching(call, targets);
    const { unlinked, hasRevoked } = result;
    const listingEndMs = performance.now() + listingDurationMsMax;
    let flush: MemberFlush | undefined;
    for (const target of targets) {
      const { tally, scan } = target;
      for (const key of [scan.key, getTenantId(tally.scope)]) this.#servedMs.set(key, performance.now());
      const name = `the containment ${tally.scope.path}${parseContainmentKey(scan.key).id}`;
      let problems: readonly string[] = scan.problems.filter((problem) => !isScanProblem(problem));
      // The last scan lists again, for the requests that were in flight during the first.
      if (
        scan.scannedMs === 0 ||
        toCredentialList(tally.ending).total === 0 ||
        scan.problems.includes(scanProblems.listing)
      ) {
        flush ??= await this.#options.flushMembers();
        const search = { runtime, call, tally, flush, unlinked, untilMs: scan.startedMs };
        const listed = await runtime.jobFailures.attempt(`the listing of ${name}`, () => this.#storeItems(search));
        problems = listed ?? [...problems, scanProblems.listing];
      }
      if (!result.isComplete || !isChecked) problems = [...problems, scanProblems.reading];
      if (result.failed.has(tally)) problems = [...problems, scanProblems.revoking];
      await runtime.jobFailures.attempt(`the update of ${name}`, () =>
        this.#storeScan(target, { problems, scannedMs: call.now }),
      );
      if (performance.now() > listingEndMs) return true;
    }
    this.#pausedUntilMs = hasRevoked ? 0 : performance.now() + this.#pauseFactor * (performance.now() - startMs);
    this.#pauseFactor = Math.min(this.#pauseFactor + 1, rescanPauseFactor.max);
    return hasRevoked;
  }

  #checkSuspensions(signal: AbortSignal): Promise<boolean | undefined> {
    const { runtime, consensus } = this.#options;
    return runtime.jobFailures.attempt('the check for suspended services', () =>
      this.#suspensions.check(signal, consensus.status().raft.term).then(() => true),
    );
  }

  /** Returns the unfinished containments in the order of their turns. */
  async #listTargets(): Promise<readonly Target[]> {
    const { runtime } = this.#options;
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
    return this.#order(targets);
  }

  /**
   * The root namespace's containments come first, unless their last scan failed. The tenants then take turns, starting
   * with the one that has waited longest, so that no tenant's slow or failing lists can use all the time of every scan.
   */
  #order(targets: readonly Target[]): readonly Target[] {
    const getServedMs = ({ scan }: Target): number => this.#servedMs.get(scan.key) ?? 0;
    const keys = targets.flatMap(({ scan, tally }) => [scan.key, getTenantId(tally.scope)]);
    this.#servedMs = new Map(keys.map((key) => [key, this.#servedMs.get(key) ?? 0]));
    const getLevel = ({ tally }: Target): number => tally.containment.operatorLevel;
    const waiting = targets.toSorted(
      (a, b) => getServedMs(a) - getServedMs(b) || getLevel(b) - getLevel(a) || a.scan.scannedMs - b.scan.scannedMs,
    );
    const byTenant = Map.groupBy(waiting, ({ tally }) => getTenantId(tally.scope));
    const turns = [...byTenant].flatMap(([tenant, own]) =>
      own.map((target, at) => {
        const isFirst = tenant === rootNamespace && !target.scan.problems.some(isScanProblem);
        return { target, turn: isFirst ? -1 : at, servedMs: this.#servedMs.get(tenant) ?? 0 };
      }),
    );
    return turns.sort((a, b) => a.turn - b.turn || a.servedMs - b.servedMs).map(({ target }) => target);
  }

  async #revokeMatching(call: ItemSearch['call'], targets: readonly Target[]): Promise<ScanResult> {
    const { runtime } = this.#options;
    const byPrincipal = Map.groupBy(
      targets.flatMap(({ tally }) => tally.containment.principals.map((principal) => ({ principal, tally }))),
      ({ principal }) => principal,
    );
    const unlinked = new UnlinkedCredentials();
    const match = (credential: Credential): readonly CredentialTally[] => {
      unlinked.add(credential);
      const principals = [findLoginPrincipal(credential) ?? '', ...credential.links.map(({ principal }) => principal)];
      const tallies = new Set(principals.flatMap((one) => byPrincipal.get(one) ?? []).map(({ tally }) => tally));
      return [...tallies].filter((tally) => tally.add(runtime, credential));
    };
    const result = await revokeMatching(runtime, {
      kind: 'contained',
      call: { ...call, includesRevoked: true },
      match,
    });
    return { ...result, unlinked };
  }

  /** Stores the new items. A known item keeps its revision and its dismissal. Returns the problems of the evidence. */
  async #storeItems(search: ItemSearch): Promise<readonly string[]> {
    const { runtime } = this.#options;
    const { key, tenant, blockedMs } = search.tally.containment;
    const found = await findItems(search);
    const problems = [...found.problems, ...(await explainOutsideTrust(search, found))];
    const approvalEndMs = await findApprovalEndMs(runtime, search.tally.containment);
    const added = await filterYielding(found.items, ({ id, validUntilMs }) => {
      const known = readItem(getStore(runtime), key, id);
      if (known?.blockedMs !== blockedMs) return true;
      // A service that outlasted the block can have obtained later credentials.
      const isExtended = isExternalLoginItem(known) || (known.validUntilMs > 0 && known.validUntilMs < validUntilMs);
      return known.dismissedMs < approvalEndMs && isExtended;
    });
    const fitting = added.slice(0, countRoom(runtime, 'items', tenant));
    await recordInBatches(runtime, fitting, {
      countMax: recordsPerBatchMax,
      build: (items) => ({ facts: [toFactRecord(runtime, { type: 'containmentItemsStored', key, items })] }),
    });
    return fitting.length === added.length ? problems : [...new Set([...problems, tooManyItemsProblem])];
  }

  async #storeScan(
    { tally, scan, version }: Target,
    result: Pick<ContainmentScan, 'problems' | 'scannedMs'>,
  ): Promise<void> {
    const { runtime } = this.#options;
    const ending = toCredentialList(tally.ending);
    const before = decodeScannedCredentials(scan);
    const revoked = { ...before.revoked };
    for (const name of Object.values(countNames))
      revoked[name] += Math.max(0, tally.ending.counts[name] - before.ending.counts[name]);
    const credentialsJson = JSON.stringify({ ending, spared: toCredentialList(tally.spared), revoked });
    const isFinished = ending.total === 0 && !result.problems.some(isScanProblem);
    const isUnchanged = credentialsJson === scan.credentialsJson && result.problems.join() === scan.problems.join();
    if (scan.scannedMs > 0 && !isFinished && isUnchanged) return;
    this.#pauseFactor = rescanPauseFactor.min;
    // A containment that was widened during this scan needs another.
    const key = containmentPrefix + scan.key;
    if (getStore(runtime).version(key) !== version) return;
    const fact = {
      ...scan,
      ...result,
      type: 'containmentScanned',
      credentialsJson,
      isFinished,
    } as const;
    const expects = [{ kind: 'unchanged', mount: clusterMounts.token, key, version }] as const;
    await runtime.recordFacts({ facts: [toFactRecord(runtime, fact)], expects });
  }
}
