import { isDeepStrictEqual } from 'node:util';
import type { StoredHost } from '@lockstep/auth/identity/facts.generated';
import { readHost } from '@lockstep/auth/identity/hosts/records';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import type { RolloutRequest } from '@lockstep/reports/rollout-reports';
import { listPlaceGroups } from '@lockstep/reports/service-place';
import { areRequestedCallsAllowed } from '../../../../apply/external-calls.ts';
import {
  type Revision,
  type RolloutProgress,
  rolloutProgressCodec,
  type ServiceFact,
} from '../../../../apply/services/facts.generated.ts';
import {
  readRevisions,
  readRolloutProgress,
  revisionsPrefix,
  servicePrefix,
} from '../../../../apply/services/records.ts';
import { formatHost, isScaledIn, readHostState } from '../../hosts/read-hosts.ts';
import { getScanState } from '../../../../background/credential-scans.ts';
import type { StoredService } from '../read-services.ts';
import {
  type Confirmation,
  createLostEntry,
  getConfirmation,
  isOpen,
  lostId,
  withConfirmation,
  withDeletions,
  withVersions,
} from './lost-entry.ts';
import {
  buildNewestRevision,
  classifySecret,
  computeDigest,
  isDeliverable,
  isReadable,
  isWithdrawn,
  listRestoredVersions,
  replaceWithdrawn,
  type RolloutContext,
  withCreationTimes,
  withWritesSinceRollback,
} from './revisions.ts';
import type { EnrolledHost } from '@lockstep/reports/service-reports';

/** Time after which a slot without a result halts its revision. */
const slotTimeoutMs = 5 * 60_000;
/** The default of `rollout.max_parallel`, as for a Kubernetes deployment. */
const maxParallelDefault = '25%';
/** Maximum slots of a service, whatever its `max_parallel`. Each change of a slot stores all of them. */
const slotsMax = 100;
/** Revisions that a service keeps. A host that runs an earlier one is treated as a starting host. */
const revisionsMax = 8;
/**
 * Maximum rounds of slots for which events wake the hosts. In a longer rollout, they find free slots by revalidation.
 */
const announcedRoundsMax = 10;

/** Returns the hosts that take part. */
type ListHosts = () => Promise<readonly Pick<EnrolledHost, 'group' | 'state'>[]>;

export interface Assignment {
  readonly revision: Revision;
  readonly isTrial: boolean;
  /** True if a rollback has lost the revision, so that only the host has its definition and values. */
  readonly isLost?: boolean;
}

/**
 * The rollout of one service, during one request. The constructor derives what has happened since the last write:
 * timeouts, removed hosts and deleted versions. So no timer runs, and no other write needs to know of rollouts.
 *
 * Invariants: the last good revision is not withdrawn, and all slots belong to the last of `revisions`. That is never
 * the lost entry (`lost-entry.ts`).
 */
export class Rollout {
  readonly context: RolloutContext;
  readonly service: StoredService;
  readonly #built: Revision;
  readonly #stored: { readonly revisions: readonly Revision[]; readonly progress: RolloutProgress };
  /** Whether a restore, recovery or promotion has happened since the revisions were stored. */
  readonly #isRolledBack: boolean;
  #revisions: readonly Revision[];
  #progress: RolloutProgress;

  constructor(context: RolloutContext, service: StoredService) {
    this.context = context;
    this.service = service;
    const state = context.runtime.state(context.scope.mounts.service);
    this.#revisions = readRevisions(state, service.name);
    this.#built = withCreationTimes(buildNewestRevision(context, service), this.#revisions);
    this.#progress = readRolloutProgress(state, service.name);
    this.#stored = { revisions: this.#revisions, progress: this.#progress };
    const key = (state.version(revisionsPrefix + service.name) > 0 ? revisionsPrefix : servicePrefix) + service.name;
    this.#isRolledBack = wasWrittenBeforeRollback(
      { state, cluster: { rollback: () => context.runtime.rollback } },
      key,
    );
    if (this.#isRolledBack) this.#addLostEntry();
    for (const { host, takenMs } of this.#progress.slots) {
      if (context.nowMs - takenMs < slotTimeoutMs) continue;
      if (this.#isEnrolled(host) && !this.#hasLeftTrial(host, takenMs))
        this.#halt(host, `it sent no result within ${slotTimeoutMs / 60_000} minutes`);
      this.#release(host);
    }
    // The test reads several records, so it stops at the first host that is still at work.
    if (!this.updating.some((host) => this.#isEnrolled(host))) this.#progress = { ...this.#progress, slots: [] };
    const good = this.#storedGood;
    if (good === undefined || good.deliveryJson === '' || isWithdrawn(context, good)) this.#replaceGood();
    this.#updateLost((lost) => withDeletions(context, lost));
  }

  /** Whether a host has ever asked for an assignment. */
  get isUsed(): boolean {
    return this.#stored.revisions.length > 0;
  }

  /** Whether no host gets a slot until `lockstep lease resume`. A restarted program could obtain no lease. */
  get isPaused(): boolean {
    return !areRequestedCallsAllowed(this.context.runtime);
  }

  /** Oldest first. */
  get revisions(): readonly Revision[] {
    return this.#revisions;
  }

  get newest(): Revision {
    return this.#last.id === this.#built.id ? this.#last : this.#built;
  }

  /** The last good revision. A rollback can return a leaked value, so a later write takes precedence. */
  get good(): Revision | undefined {
    const good = this.#storedGood;
    return good && this.#mayHaveLostGood ? withWritesSinceRollback(this.context, good, this.#built) : good;
  }

  /** The revision of a host that has none. */
  get starting(): Revision {
    const good = this.good;
    return good?.deliveryJson && isReadable(this.context, good, this.#built) ? good : this.newest;
  }

  get updating(): readonly string[] {
    return this.#progress.slots.map(({ host }) => host);
  }

  /** Changes whenever some host may get another assignment. */
  get entityTag(): string {
    const states = this.#revisions.map(({ id, haltedHost, secrets }) => [
      [id, haltedHost],
      secrets.map((secret) => classifySecret(this.context, secret)),
    ]);
    const free = this.#groups.filter((group) => this.#hasFreeSlot(group));
    return `W/"${computeDigest([this.#built.id, free, states])}"`;
  }

  /** Whether this request has ended a round of slots, so that an event should wake the waiting hosts. */
  get hasEndedRound(): boolean {
    const { slots, passedCount, hostCount } = this.#progress;
    if (slots.length > 0 || this.#stored.progress.slots.length === 0 || this.newest.haltedHost !== '') return false;
    return Math.max(passedCount, hostCount) <= announcedRoundsMax * this.#countSlots();
  }

  /** Makes every host deliver the newest revision at once. */
  skipSlots(): void {
    this.#revisions = [];
    this.#append({ ...this.#built, isGood: true, hasPassed: true });
  }

  /**
   * Records a host's result, and decides what it delivers.
   *
   * @param listHosts - Called once for each revision and host group.
   */
  async assign({ name: host, group }: StoredHost, request: RolloutRequest, listHosts: ListHosts): Promise<Assignment> {
    const isInTrial = this.updating.includes(host) && request.trial === this.#last.id;
    if (isInTrial && request.result === 'running' && !isWithdrawn(this.context, this.#last))
      return { revision: this.#last, isTrial: true };
    if (isInTrial && request.result === 'failed') this.#halt(host, request.error);
    // A reboot clears the agent's state. The revision may have crashed the machine.
    if (this.updating.includes(host) && request.revision === '' && request.trial === '')
      this.#halt(host, 'it lost its state during its trial, as in a reboot');
    if (isInTrial && request.result === 'passed') await this.#pass(group, listHosts);
    const isBusy = request.trial !== '' && request.result !== 'passed';
    const held = this.#findHeld(request.revision);
    this.#updateLost((lost) => withConfirmation(lost, this.#judgeHeld(getConfirmation(lost), request.revision, held)));
    const needsTrial = held !== undefined && !isBusy && (held.id !== this.#built.id || !this.newest.hasPassed);
    if (needsTrial && this.#takeSlot(host, group)) return { revision: this.#last, isTrial: true };
    if (!isBusy) this.#release(host);
    if (held?.id === lostId) {
      this.#rememberUnpassed(this.#revisions.find(({ id }) => id === request.revision));
      return { revision: { ...held, id: request.revision, version: 0, secrets: [] }, isTrial: false, isLost: true };
    }
    if (held === undefined) this.#storeGood();
    const revision = held ?? (request.revision === '' ? this.starting : this.#replacement);
    this.#rememberUnpassed(revision);
    return { revision, isTrial: false };
  }

  /** Returns the facts that store what has changed. */
  listFacts(): readonly ServiceFact[] {
    const { name } = this.service;
    const facts: ServiceFact[] = [];
    // After a rollback, even an unchanged list is stored, so that `skipSlots` removes the lost entry for good.
    if (this.#isRolledBack || !isDeepStrictEqual(this.#revisions, this.#stored.revisions))
      facts.push({ type: 'revisionsWritten', name, revisions: this.#revisions });
    if (!isDeepStrictEqual(this.#progress, this.#stored.progress))
      facts.push({ type: 'rolloutProgressed', ...this.#progress, name });
    return facts;
  }

  get #last(): Revision {
    return this.#revisions.at(-1) ?? this.#built;
  }

  get #storedGood(): Revision | undefined {
    return this.#revisions.findLast(({ id, isGood }) => isGood && id !== lostId);
  }

  get #lost(): Revision | undefined {
    return this.#revisions.find(({ id }) => id === lostId);
  }

  /** Whether the true last good revision may be one that a rollback has lost. */
  get #mayHaveLostGood(): boolean {
    const lost = this.#lost;
    return lost !== undefined && ['unknown', 'disputed'].includes(getConfirmation(lost));
  }

  /** The revision of a running host that cannot keep its own. */
  get #replacement(): Revision {
    const good = this.good;
    return good?.deliveryJson && isDeliverable(this.context, good, this.#built) ? good : this.newest;
  }

  get #groups(): readonly string[] {
    return listPlaceGroups(this.service.definition.runs_on);
  }

  /**
   * Lets hosts keep a revision that the rollback has lost, until they have a slot. The stored slots and passes
   * no longer describe the hosts, so the first host goes alone again. A halt must not return starting hosts to yet
   * older values.
   */
  #addLostEntry(): void {
    if (this.#revisions.length === 0) this.#replaceGood();
    const good = this.#storedGood ?? this.#built;
    const restored = listRestoredVersions(this.context, this.#built);
    const lost = createLostEntry([...good.secrets, ...this.#last.secrets, ...restored]);
    this.#revisions = this.#revisions
      .filter(({ id }) => id !== lostId)
      .map((one) => (one === good ? one : { ...one, isGood: false }))
      .toSpliced(-1, 0, lost);
    this.#progress = rolloutProgressCodec.initial;
  }

  #updateLost(change: (lost: Revision) => Revision): void {
    this.#revisions = this.#revisions.map((one) => (one.id === lostId ? change(one) : one));
  }

  /** Returns the confirmation after a host has asked with the revision `id`, for which `#findHeld` found `held`. */
  #judgeHeld(before: Confirmation, id: string, held: Revision | undefined): Confirmation {
    if (before === 'matched') {
      const isKnown = id === '' || id === this.#built.id || this.#revisions.some((one) => one.id === id);
      return isKnown ? before : 'disputed';
    }
    if (before !== 'unknown') return before;
    if (held === undefined || held.id === lostId) return 'disputed';
    const isMatch = held.id === this.#built.id && held.hasPassed && held.haltedHost === '';
    return isMatch && !this.isPaused ? 'matched' : before;
  }

  /** The list does not keep a revision without a pass, so a host that runs one will appear to have a lost one. */
  #rememberUnpassed(revision: Revision | undefined): void {
    if (revision?.hasPassed === false) this.#updateLost((lost) => withVersions(this.context, lost, revision));
  }

  /** Stores the good revision before a host receives it. */
  #storeGood(): void {
    const stored = this.#storedGood;
    const good = this.good;
    if (stored !== undefined && good !== undefined && good !== stored) this.#succeed(stored, good);
  }

  #replaceGood(): void {
    this.#storeGood();
    const good = this.#storedGood;
    const repaired = good && replaceWithdrawn(this.context, good, this.#built);
    if (good === undefined || repaired === undefined) this.#append({ ...this.#built, isGood: true, hasPassed: true });
    else this.#succeed(good, repaired);
  }

  /** Makes `successor` the good revision. After a rollback, `good` stays in the list, so that it does not seem lost. */
  #succeed(good: Revision, successor: Revision): void {
    if (good === this.#last) this.#progress = rolloutProgressCodec.initial;
    const former = this.#lost === undefined ? [] : [{ ...good, isGood: false, deliveryJson: '' }];
    const at = this.#revisions.indexOf(good);
    // The lost entry takes over only the versions of the revisions that follow it.
    const lostAt = this.#revisions.findIndex(({ id }) => id === lostId);
    this.#revisions = this.#revisions.toSpliced(Math.max(at, lostAt) + 1, 0, successor).toSpliced(at, 1, ...former);
    if (former.length > 0) this.#dropOldest();
  }

  /** Returns the revision with this ID, or else the lost entry, if a host may keep it. */
  #findHeld(id: string): Revision | undefined {
    if (id === this.#built.id && this.newest.haltedHost === '') return this.newest;
    const known = this.#revisions.find((one) => one.id === id);
    if (id === '' || (known !== undefined && isWithdrawn(this.context, known))) return undefined;
    if (known?.hasPassed === true) return known;
    // A rollback can also lose the passes of a known revision.
    if (known !== undefined && !this.#mayHaveLostGood) return undefined;
    const lost = this.#lost;
    return lost !== undefined && isOpen(lost) ? lost : undefined;
  }

  #takeSlot(host: string, group: string): boolean {
    const isCurrent = this.#last.id === this.#built.id;
    // The host has lost a response, or has restarted. Its time limit stays the same.
    if (isCurrent && this.#last.haltedHost === '' && this.updating.includes(host)) return true;
    this.#release(host);
    if (!this.#hasFreeSlot(group)) return false;
    if (!isCurrent) this.#append(this.#built);
    this.#progress = {
      ...this.#progress,
      slots: [...this.#progress.slots, { host, group, takenMs: this.context.nowMs }],
    };
    return true;
  }

  /** Groups can run different programs, so a pass in one says little about another. */
  #hasFreeSlot(group: string): boolean {
    if (this.isPaused) return false;
    const lost = this.#lost;
    const isFirstAfterRollback = this.#progress.passedCount === 0 && lost !== undefined && isOpen(lost);
    if (isFirstAfterRollback && this.#progress.slots.length > 0) return false;
    const passed = this.#progress.groups.find(({ name }) => name === group);
    const taken = this.#progress.slots.filter((slot) => slot.group === group).length;
    if (passed ? taken >= this.#countSlots(passed.hostCount) : this.#groups.length > 1 && taken > 0) return false;
    const { haltedHost, hasPassed } = this.newest;
    return haltedHost === '' && this.#progress.slots.length < (hasPassed ? this.#countSlots() : 1);
  }

  #countSlots(hostCount = this.#progress.hostCount): number {
    const limit = this.service.definition.rollout?.max_parallel ?? maxParallelDefault;
    const count = limit.endsWith('%') ? (Number.parseInt(limit) * hostCount) / 100 : Number(limit);
    return Math.min(slotsMax, Math.max(1, Math.ceil(count)));
  }

  #release(host: string): void {
    this.#progress = { ...this.#progress, slots: this.#progress.slots.filter((slot) => slot.host !== host) };
  }

  async #pass(group: string, listHosts: ListHosts): Promise<void> {
    const { passedCount, hostCount, groups } = this.#progress;
    this.#progress = { ...this.#progress, passedCount: passedCount + 1 };
    if (!groups.some(({ name }) => name === group)) {
      const all = await listHosts();
      // A silent host may be dead, so it adds no slot to its group. It may also run, so it counts for the majority.
      const passed = {
        name: group,
        hostCount: all.filter((one) => one.group === group && one.state === 'enrolled').length,
      };
      this.#progress = { ...this.#progress, hostCount: hostCount || all.length || 1, groups: [...groups, passed] };
    }
    if (this.#last.haltedHost !== '') return;
    this.#updateLast({ hasPassed: true, isGood: true });
    this.#updateLost((lost) => withConfirmation(lost, 'passed'));
  }

  /** A revision that most hosts run stays good, so that one late host cannot bring back an old secret. */
  #halt(haltedHost: string, haltReason: string): void {
    const { passedCount, hostCount } = this.#progress;
    const previous = this.#revisions.slice(0, -1).findLast(({ id, isGood }) => isGood && id !== lostId);
    const canReturn = previous !== undefined && !isWithdrawn(this.context, previous);
    const isGood = this.#last.isGood && (!canReturn || 2 * passedCount > hostCount);
    if (this.#last.haltedHost === '') this.#updateLast({ haltedHost, haltReason, isGood });
  }

  #updateLast(change: Partial<Revision>): void {
    this.#revisions = this.#revisions.with(-1, { ...this.#last, ...change });
  }

  /** Keeps the revisions that hosts may run. Only the last good one needs its delivery. */
  #append(revision: Revision): void {
    // A host may still pass the revision whose slots end here.
    if (this.#progress.slots.length > 0) this.#rememberUnpassed(this.#last);
    const good = this.#storedGood;
    const kept = this.#revisions
      .filter((one) => one === good || one.id === lostId || (one.hasPassed && one.id !== revision.id))
      .map((one) => (one === good ? one : { ...one, deliveryJson: '' }));
    this.#revisions = [...kept, revision];
    this.#progress = rolloutProgressCodec.initial;
    this.#dropOldest();
  }

  /** The lost entry stays while the good revision is in doubt, and then also stands for the later revisions that go. */
  #dropOldest(): void {
    const spared = [this.#storedGood, this.#mayHaveLostGood ? this.#lost : undefined];
    const dropped = this.#revisions.slice(0, 1 - revisionsMax).filter((one) => !spared.includes(one));
    const later = this.#revisions.slice(this.#revisions.findIndex(({ id }) => id === lostId));
    this.#revisions = this.#revisions.filter((one) => !dropped.includes(one));
    for (const one of dropped)
      if (later.includes(one)) this.#updateLost((lost) => withVersions(this.context, lost, one));
  }

  /** Reports whether a host was scaled in during its trial. Before its group has a pass, the revision is suspect. */
  #hasLeftTrial(name: string, takenMs: number): boolean {
    const { runtime, scope, nowMs } = this.context;
    const stored = readHost(getScanState(runtime, scope.mounts.identity), name);
    if (stored === undefined || stored.contactMs < takenMs) return false;
    if (stored.contactMs - takenMs >= slotTimeoutMs) return false;
    if (!this.#progress.groups.some((group) => group.name === stored.group)) return false;
    const host = formatHost(runtime, scope, stored, nowMs);
    const report = host.services.find((service) => service.name === this.service.name);
    return isScaledIn(host, report);
  }

  #isEnrolled(name: string): boolean {
    const { runtime, scope } = this.context;
    const host = readHost(getScanState(runtime, scope.mounts.identity), name);
    return (
      host !== undefined && this.#groups.includes(host.group) && readHostState(runtime, scope, host) === 'enrolled'
    );
  }
}
