// Reads the records of a mount, for handlers and for `apply`.
import { readTimedRecord, shiftTimeBack } from '@lockstep/contract/cluster-time';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type Account,
  accountCodec,
  type Certificate,
  certificateCodec,
  type IssuedCertificate,
  issuedCertificateCodec,
  nameListCodec,
  type OrderHistory,
  orderHistoryCodec,
  type RevocationList,
  revocationListCodec,
  type Role,
  roleCodec,
  type TxtRecord,
  txtRecordCodec,
  type VersionList,
  versionListCodec,
  type Zone,
  zoneCodec,
} from './facts.generated.ts';
import {
  accountPrefix,
  certificatePrefix,
  getIssuedKey,
  historyPrefix,
  revocationPrefix,
  roleCertificatesPrefix,
  rolePrefix,
  txtPrefix,
  versionListPrefix,
  zonePrefix,
} from './keys.ts';

export type State = Pick<ReadableState, 'get' | 'rewoundMs'>;

/** Each delivery to a host reads this list. */
const decodeVersionList = memoizeParser(versionListCodec.decode);

export function findAccount(state: State, name: string): Account | undefined {
  const stored = state.get(accountPrefix + name);
  return stored && accountCodec.decode(stored);
}

export function findZone(state: State, name: string): Zone | undefined {
  const stored = state.get(zonePrefix + name);
  return stored && zoneCodec.decode(stored);
}

export function findRole(state: State, name: string): Role | undefined {
  const stored = state.get(rolePrefix + name);
  return stored && roleCodec.decode(stored);
}

/** Returns the full names of a role's certificates. */
export function listRoleCertificates(state: State, role: string): readonly string[] {
  const stored = state.get(roleCertificatesPrefix + role);
  return stored === undefined ? [] : nameListCodec.decode(stored).names;
}

export function findCertificate(state: State, name: string): Certificate | undefined {
  return readTimedRecord(state, certificatePrefix + name, certificateCodec.decode, [
    'neededMs',
    'windowCheckMs',
    'nextStepMs',
    'orderStartedMs',
    'answerMs',
  ]);
}

/** Returns when a certificate needs its next version, in milliseconds since the Unix epoch. */
export function getDueMs({ neededMs, renewMs }: Certificate): number {
  return Math.min(neededMs || Infinity, renewMs || Infinity);
}

export function readVersionList(state: State, name: string): VersionList {
  const stored = state.get(versionListPrefix + name);
  return stored === undefined ? versionListCodec.initial : decodeVersionList(stored);
}

export function findIssued(state: State, name: string, version: number): IssuedCertificate | undefined {
  const stored = state.get(getIssuedKey(name, version));
  return stored && issuedCertificateCodec.decode(stored);
}

export function readRevocationList(state: State, name: string): RevocationList {
  const list = readTimedRecord(state, revocationPrefix + name, revocationListCodec.decode, ['requestedMs']);
  return list ?? revocationListCodec.initial;
}

export function findTxtRecord(state: State, id: string): TxtRecord | undefined {
  const stored = state.get(txtPrefix + id);
  return stored && txtRecordCodec.decode(stored);
}

export function readHistory(state: State, id: string): OrderHistory {
  const key = historyPrefix + id;
  const history = readTimedRecord(state, key, orderHistoryCodec.decode, ['attemptedMs', 'retryAfterMs']);
  if (history === undefined) return { ...orderHistoryCodec.initial, id };
  return { ...history, finalizedMs: history.finalizedMs.map((ms) => shiftTimeBack(ms, state.rewoundMs(key))) };
}
