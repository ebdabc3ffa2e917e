// Most uses have a key of their own, below their path, and an entry in their caller's index. A host with ten services
// has 11 callers and about 60 uses, which would take 140 keys. One record therefore holds the uses of a host and of its
// services, so that a host's start writes one key. For a service that runs as a CI job or a pod, the job's subject or
// the pod's service account takes the host's place.
//
// Each use is stored either in its host's record or under a key of its own, and never in both. The reports give the
// same answers for both. A use gets a key of its own if it had one before fact version 14, lies in another namespace,
// is merged, or does not fit the host's record.
//
// Each new use rewrites its host's whole record, which limits the hosts in one log entry. The records have no index by
// path, so a search for a path reads each one in the namespace.
import { hostGroupRolePrefix, serviceRolePrefix } from '@lockstep/service/names';
import { hostUsesCodec, type StoredUse, type UseCaller, type UseLimits } from './facts.generated.ts';
import { hostUsesPrefix, isSameUse, useKey } from './keys.ts';
import { crowdedShareFraction } from './limits.ts';
import {
  type CallerUse,
  combineUses,
  countCallerUnits,
  countUseUnits,
  getShareFraction,
  type PlacedUse,
  type PointState,
  readStoredCaller,
} from './records.ts';

/**
 * Returns the key of the record that may hold a caller's uses, or undefined if it is neither a host nor a service.
 * For a service that runs as a CI job or a pod, the job's subject or the pod's service account takes the host's place.
 */
export function findHostKey({ namespace, role, entityId, linkedEntities }: UseCaller): string | undefined {
  // Every host and service has an entity. A containment reads the record of a caller without one by the caller's ID.
  if (entityId === '') return undefined;
  let hostId: string | undefined;
  if (role.startsWith(hostGroupRolePrefix)) hostId = entityId;
  if (role.startsWith(serviceRolePrefix)) hostId = linkedEntities.findLast((one) => !one.isHandedOver)?.entityId;
  return hostId === undefined ? undefined : hostUsesPrefix(namespace) + hostId;
}

/** Returns the uses in a host's record, or none if the record does not exist. */
export function readHostUses(state: PointState, key: string): readonly CallerUse[] {
  const bytes = state.get(key);
  if (bytes === undefined) return [];
  const isRewound = state.rewoundMs(key) > 0;
  return hostUsesCodec
    .decode(bytes)
    .callers.flatMap(({ caller, tenant, uses }) =>
      caller === undefined ? [] : uses.map((use) => ({ caller, tenant, use: isRewound ? { ...use, isRewound } : use })),
    );
}

/** The uses of one caller in a host's record. */
interface HostedCaller {
  readonly caller: UseCaller;
  readonly tenant: string;
  readonly uses: StoredUse[];
}

/** A decoded record of a host, to which a batch adds uses. */
export class HostRecord {
  readonly #key: string;
  readonly #state: PointState;
  readonly #callers = new Map<string, HostedCaller>();
  #units = 0;
  #isChanged = false;

  constructor(state: PointState, key: string) {
    this.#key = key;
    this.#state = state;
    for (const item of readHostUses(state, key)) this.#append(item);
  }

  /** The size of the record, which counts toward its tenant's share. */
  get units(): number {
    return this.#units;
  }

  /** The tenant of the record's callers, or undefined if it has none. */
  get tenant(): string | undefined {
    return this.#callers.values().next().value?.tenant;
  }

  /** Returns the place of a use if the record has it or has room for it. Otherwise the use needs a key of its own. */
  place(item: CallerUse, limits: UseLimits): PlacedUse | undefined {
    const { caller, tenant, use } = item;
    const state = this.#state;
    const stored = this.#callers.get(caller.id)?.uses.find((one) => isSameUse(one, use));
    const placed = { key: this.#key, use, stored };
    if (stored !== undefined) return placed;
    // A search for a path reads the hosts of one namespace, and only the records that contain the path.
    if (use.namespace !== caller.namespace || use.isMerged) return undefined;
    const units = this.#countAddedUnits(item);
    if (this.#units + units > limits.hostUnits) return undefined;
    if (getShareFraction(state, tenant, limits, units) > crowdedShareFraction) return undefined;
    const hasOwnKey =
      readStoredCaller(state, caller.id) !== undefined && state.get(useKey(caller.id, use)) !== undefined;
    return hasOwnKey ? undefined : placed;
  }

  /** Adds or updates a use that `place` has accepted. Returns the units by which the record has grown. */
  put(item: CallerUse): number {
    this.#isChanged = true;
    const uses = this.#callers.get(item.caller.id)?.uses ?? [];
    const at = uses.findIndex((one) => isSameUse(one, item.use));
    const stored = uses[at];
    if (stored === undefined) return this.#append(item);
    uses[at] = combineUses(stored, item.use);
    return 0;
  }

  /** Returns the record's new value, or undefined if `put` was not called. */
  encodeIfChanged(): Uint8Array | undefined {
    return this.#isChanged ? hostUsesCodec.encode({ callers: [...this.#callers.values()] }) : undefined;
  }

  #append(item: CallerUse): number {
    const { caller, tenant, use } = item;
    const units = this.#countAddedUnits(item);
    const hosted = this.#callers.get(caller.id) ?? { caller, tenant, uses: [] };
    hosted.uses.push(use);
    this.#callers.set(caller.id, hosted);
    this.#units += units;
    return units;
  }

  #countAddedUnits({ caller, use }: CallerUse): number {
    return countUseUnits(use) + (this.#callers.has(caller.id) ? 0 : countCallerUnits(caller));
  }
}

/** The records of the hosts in one batch of uses. Each is decoded once. */
export class HostRecords {
  readonly byKey: Map<string, HostRecord> = new Map();
  readonly #state: PointState;

  constructor(state: PointState) {
    this.#state = state;
  }

  /** Returns the record of a caller's host, or undefined if the caller has no host. */
  open(caller: UseCaller): HostRecord | undefined {
    const key = findHostKey(caller);
    if (key === undefined) return undefined;
    const record = this.byKey.get(key) ?? new HostRecord(this.#state, key);
    this.byKey.set(key, record);
    return record;
  }
}
