import { encodeCounter, readCounter } from '@lockstep/contract/counter';
import type { FactApplyContext } from '@lockstep/contract/engine';
import { rotationOverdueMs } from '@lockstep/contract/scheduled-job';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  accountCodec,
  type Certificate,
  certificateCodec,
  issuedCertificateCodec,
  nameListCodec,
  orderHistoryCodec,
  type PubliccaFact,
  type RevocationEnded,
  type RevocationList,
  revocationListCodec,
  roleCodec,
  txtRecordCodec,
  type TxtValue,
  type Version,
  versionListCodec,
  type VersionPublished,
  type VersionsCompromised,
  zoneCodec,
} from './facts.generated.ts';
import {
  accountPrefix,
  certificatePrefix,
  getIssuedKey,
  getRoleName,
  getTxtId,
  historyPrefix,
  overdueCountKey,
  overduePrefix,
  revocationPrefix,
  roleCertificatesPrefix,
  rolePrefix,
  txtPrefix,
  versionListPrefix,
  zonePrefix,
} from './keys.ts';
import { historyPeriodMs } from './limits.ts';
import {
  findCertificate,
  findIssued,
  findTxtRecord,
  getDueMs,
  listRoleCertificates,
  readRevocationList,
  readVersionList,
} from './records.ts';

/** Versions that are kept for rollouts and for revocation. Regular renewals leave at most three unexpired ones. */
const versionsMax = 8;
/** A TXT value is removed again after this time, by which any step that was still adding it has ended. */
const secondRemovalDelayMs = 2 * 60_000;

/** Applies a fact to the state. Must be deterministic: no clock, randomness or I/O. */
export function apply(state: WritableState, fact: PubliccaFact, { timeMs }: FactApplyContext): undefined {
  switch (fact.type) {
    case 'accountWritten':
      state.put(accountPrefix + fact.name, accountCodec.encode(fact));
      return undefined;
    case 'accountDeleted':
      state.delete(accountPrefix + fact.name);
      return undefined;
    case 'zoneWritten':
      state.put(zonePrefix + fact.name, zoneCodec.encode(fact));
      return undefined;
    case 'zoneDeleted':
      state.delete(zonePrefix + fact.name);
      return undefined;
    case 'roleWritten':
      state.put(rolePrefix + fact.name, roleCodec.encode(fact));
      for (const name of listRoleCertificates(state, fact.name)) state.wake(certificatePrefix + name, timeMs);
      return undefined;
    case 'roleDeleted':
      state.delete(rolePrefix + fact.name);
      return undefined;
    case 'certificateWritten':
      return putCertificate(state, fact, timeMs);
    case 'certificateDeleted':
      return deleteCertificate(state, fact.name, timeMs);
    case 'versionPublished':
      return publishVersion(state, fact, timeMs);
    case 'versionsCompromised':
      return markCompromised(state, fact, timeMs);
    case 'revocationsReleased':
      return scheduleRevocations(state, fact.name, { versions: [], dueMs: timeMs }, timeMs);
    case 'revocationEnded':
      return endRevocation(state, fact, timeMs);
    case 'historyWritten':
      state.put(historyPrefix + fact.id, orderHistoryCodec.encode(fact));
      state.wake(historyPrefix + fact.id, timeMs + historyPeriodMs);
      return undefined;
    case 'historyDeleted':
      state.delete(historyPrefix + fact.name);
      return undefined;
    case 'txtValueRemoved':
      return recordTxtRemoval(state, fact.id, timeMs);
    default:
      return fact satisfies never;
  }
}

function putCertificate(state: WritableState, certificate: Certificate, nowMs: number): undefined {
  const { name, nextStepMs } = certificate;
  const before = findCertificate(state, name);
  if (before === undefined) putRoleCertificates(state, name, (names) => [...names, name]);
  updateTxtHolders(state, name, { before, after: certificate }, nowMs);
  state.put(certificatePrefix + name, certificateCodec.encode(certificate));
  // A step also runs when the renewal becomes overdue, so that a long backoff does not delay the alert.
  const overdueMs = getDueMs(certificate) + rotationOverdueMs;
  const isOverdue = overdueMs <= nowMs;
  setOverdue(state, name, isOverdue);
  state.wake(certificatePrefix + name, isOverdue ? nextStepMs : Math.min(nextStepMs, overdueMs));
}

function deleteCertificate(state: WritableState, name: string, nowMs: number): undefined {
  updateTxtHolders(state, name, { before: findCertificate(state, name), after: undefined }, nowMs);
  putRoleCertificates(state, name, (names) => names.filter((other) => other !== name));
  dropVersions(state, name, readVersionList(state, name).versions, nowMs);
  setOverdue(state, name, false);
  state.delete(versionListPrefix + name);
  state.delete(certificatePrefix + name);
  state.wake(certificatePrefix + name, undefined);
}

function putRoleCertificates(
  state: WritableState,
  certificateName: string,
  change: (names: readonly string[]) => readonly string[],
): void {
  const role = getRoleName(certificateName);
  const names = change(listRoleCertificates(state, role));
  if (names.length === 0) state.delete(roleCertificatesPrefix + role);
  else state.put(roleCertificatesPrefix + role, nameListCodec.encode({ names }));
}

/** A mount has one condition for all of its overdue certificates. */
function setOverdue(state: WritableState, name: string, isOverdue: boolean): void {
  const key = overduePrefix + name;
  if (isOverdue === (state.get(key) !== undefined)) return;
  if (isOverdue) state.put(key, emptyValue);
  else state.delete(key);
  const count = readCounter(state.get(overdueCountKey)) + (isOverdue ? 1 : -1);
  state.put(overdueCountKey, encodeCounter(count));
  state.setCondition('overdue', count > 0 ? 'renewal-overdue' : undefined);
}

/** Schedules the removal of each value that no order needs any more, however its order has ended. */
function updateTxtHolders(
  state: WritableState,
  name: string,
  change: { readonly before: Certificate | undefined; readonly after: Certificate | undefined },
  nowMs: number,
): void {
  const before = listTxtValues(change.before);
  const after = listTxtValues(change.after);
  for (const [id, txt] of new Map([...before, ...after])) {
    if (before.has(id) && after.has(id)) continue;
    const others = findTxtRecord(state, id)?.holders.filter((holder) => holder !== name) ?? [];
    const holders = after.has(id) ? [...others, name] : others;
    state.put(txtPrefix + id, txtRecordCodec.encode({ txt, holders, isRemoved: false, changedMs: nowMs }));
    state.wake(txtPrefix + id, holders.length === 0 ? nowMs : undefined);
  }
}

function listTxtValues(certificate: Certificate | undefined): ReadonlyMap<string, TxtValue> {
  const values = certificate?.order?.authorizations.flatMap(({ txt }) => txt ?? []) ?? [];
  return new Map(values.map((txt) => [getTxtId(txt), txt]));
}

function recordTxtRemoval(state: WritableState, id: string, nowMs: number): undefined {
  const record = findTxtRecord(state, id);
  if (record === undefined) return;
  if (record.isRemoved) state.delete(txtPrefix + id);
  else state.put(txtPrefix + id, txtRecordCodec.encode({ ...record, isRemoved: true }));
  state.wake(txtPrefix + id, record.isRemoved ? undefined : nowMs + secondRemovalDelayMs);
}

function publishVersion(state: WritableState, { name, version, issued }: VersionPublished, nowMs: number): undefined {
  if (version === undefined || issued === undefined) return;
  const { createdMs, versions } = readVersionList(state, name);
  const kept = versions.filter((one) => !one.isCompromised && one.notAfterMs > nowMs).slice(1 - versionsMax);
  const dropped = versions.filter((one) => !kept.includes(one));
  dropVersions(state, name, dropped, nowMs);
  state.put(getIssuedKey(name, version.version), issuedCertificateCodec.encode(issued));
  state.put(
    versionListPrefix + name,
    versionListCodec.encode({ createdMs: createdMs || version.publishedMs, versions: [...kept, version] }),
  );
}

function markCompromised(state: WritableState, { name, revokeMs }: VersionsCompromised, nowMs: number): undefined {
  const list = readVersionList(state, name);
  if (list.versions.length === 0) return;
  if (revokeMs > 0) scheduleRevocations(state, name, { versions: list.versions, dueMs: revokeMs }, nowMs);
  const versions = list.versions.map((one) => ({
    ...one,
    isCompromised: true,
    isRevocationScheduled: one.isRevocationScheduled || revokeMs > 0,
  }));
  state.put(versionListPrefix + name, versionListCodec.encode({ ...list, versions }));
}

/** Deletes the content of versions, and makes the revocation of the compromised ones due. */
function dropVersions(state: WritableState, name: string, versions: readonly Version[], nowMs: number): void {
  const compromised = versions.filter(({ isCompromised }) => isCompromised);
  if (compromised.length > 0) scheduleRevocations(state, name, { versions: compromised, dueMs: nowMs }, nowMs);
  for (const { version } of versions) state.delete(getIssuedKey(name, version));
}

/** Adds the versions that were not added before, and makes the whole list due no later than `dueMs`. */
function scheduleRevocations(
  state: WritableState,
  name: string,
  { versions, dueMs }: { readonly versions: readonly Version[]; readonly dueMs: number },
  nowMs: number,
): undefined {
  const added = versions
    .filter(({ isRevocationScheduled }) => !isRevocationScheduled)
    .map((version) => ({ version, issued: findIssued(state, name, version.version) }));
  const list = readRevocationList(state, name);
  const requestedMs = Math.min(list.requestedMs || dueMs, dueMs);
  putRevocations(state, name, { requestedMs, revocations: [...list.revocations, ...added] }, nowMs);
}

function endRevocation(state: WritableState, { name, index }: RevocationEnded, nowMs: number): undefined {
  const list = readRevocationList(state, name);
  putRevocations(state, name, { ...list, revocations: list.revocations.toSpliced(index, 1) }, nowMs);
}

function putRevocations(state: WritableState, name: string, list: RevocationList, nowMs: number): void {
  const isEmpty = list.revocations.length === 0;
  if (isEmpty) state.delete(revocationPrefix + name);
  else state.put(revocationPrefix + name, revocationListCodec.encode(list));
  state.wake(revocationPrefix + name, isEmpty ? undefined : Math.max(nowMs, list.requestedMs));
}
