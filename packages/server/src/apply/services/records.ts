// The keys and records of a namespace's service mount.
import { shiftFieldsBack } from '@lockstep/contract/cluster-time';
import { memoizeParser, type ReadableState } from '@lockstep/contract/state';
import {
  type HostGroup,
  hostGroupCodec,
  type OwnerRecord,
  ownerRecordCodec,
  type Revision,
  type RolloutProgress,
  rolloutProgressCodec,
  serviceRevisionsCodec,
  type ServiceRecord,
  serviceRecordCodec,
  type TeamRecord,
  teamRecordCodec,
} from './facts.generated.ts';

type Reader = Pick<ReadableState, 'get'>;

export const servicePrefix = 'service/';
export const serviceCountKey = 'service-count';
/** Prefix of the index from a KV path, as a definition spells it, to the names of its services. */
export const consumersPrefix = 'consumers/';
export const hostGroupPrefix = 'group/';
export const revisionsPrefix = 'revisions/';
export const rolloutPrefix = 'rollout/';
export const ownerPrefix = 'owner/';
/** Prefix of the index that maps a group's ID to the name of its latest owner record. */
export const ownerByGroupPrefix = 'owner-by-group/';
export const teamPrefix = 'team/';
/** Prefix of the index from the name of an adopted service to the full name of its environment. */
export const adoptedServicePrefix = 'adopted/';
/**
 * Counts the host groups and adoptions that were created with a name that an environment could own. A scan does not
 * notice a key that is added before the commit, so a decision that scans for such names reads this key first.
 */
export const claimCountKey = 'claim-count';

const decodeTeam = memoizeParser(teamRecordCodec.decode);
const decodeService = memoizeParser(serviceRecordCodec.decode);
const decodeNames = memoizeParser((bytes) => Buffer.from(bytes).toString().split(' '));
const decodeHostGroup = memoizeParser(hostGroupCodec.decode);
const decodeRevisions = memoizeParser(serviceRevisionsCodec.decode);
const decodeOwner = memoizeParser(ownerRecordCodec.decode);

export function readServiceRecord(state: Reader, name: string): ServiceRecord | undefined {
  const stored = state.get(servicePrefix + name);
  return stored === undefined ? undefined : decodeService(stored);
}

export function readConsumerNames(state: Reader, path: string): readonly string[] | undefined {
  const stored = state.get(consumersPrefix + path);
  return stored && decodeNames(stored);
}

export function readRevisions(state: Reader, service: string): readonly Revision[] {
  const stored = state.get(revisionsPrefix + service);
  return stored === undefined ? [] : decodeRevisions(stored).revisions;
}

export function readRolloutProgress(state: Pick<ReadableState, 'get' | 'rewoundMs'>, service: string): RolloutProgress {
  const key = rolloutPrefix + service;
  const stored = state.get(key);
  if (stored === undefined) return rolloutProgressCodec.initial;
  const progress = rolloutProgressCodec.decode(stored);
  return { ...progress, slots: progress.slots.map((slot) => shiftFieldsBack(slot, ['takenMs'], state.rewoundMs(key))) };
}

export function readHostGroup(state: Reader, name: string): HostGroup | undefined {
  const stored = state.get(hostGroupPrefix + name);
  return stored === undefined ? undefined : decodeHostGroup(stored);
}

export function readOwnerRecord(state: Reader, name: string): OwnerRecord | undefined {
  const stored = state.get(ownerPrefix + name.toLowerCase());
  return stored === undefined ? undefined : decodeOwner(stored);
}

export function findOwnerRecordByGroup(state: Reader, groupId: string): OwnerRecord | undefined {
  const name = state.get(ownerByGroupPrefix + groupId);
  return name === undefined ? undefined : readOwnerRecord(state, Buffer.from(name).toString());
}

export function readTeam(state: Reader, name: string): TeamRecord | undefined {
  const stored = state.get(teamPrefix + name);
  return stored === undefined ? undefined : decodeTeam(stored);
}

/** Returns the full name of the environment that has adopted a service, such as `shop-staging`. */
export function findAdoptingEnvironment(state: Reader, service: string): string | undefined {
  const stored = state.get(adoptedServicePrefix + service);
  return stored && Buffer.from(stored).toString();
}
