// What the owner of a service still grants it. `services/review-grant.ts` computes that.
//
// Each node keeps a grant with the version of every key that the review has read, and each use compares those versions.
// Transactions, subscriptions and the kept results of deliveries therefore depend on the same keys.
import type { Capability } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { MountId } from '@lockstep/contract/ids';
import type { Link } from '@lockstep/contract/provenance.generated';
import { ignoreConflicts, ReadSet } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import type { CompiledPolicy } from '@lockstep/policy/compile';
import type { ServiceRecord } from '../apply/services/facts.generated.ts';
import { readServiceRecord } from '../apply/services/records.ts';
import { getRoutingState, type Scope } from './scope.ts';

/** Each reason is a sentence in lower case that names the cause and the next step. */
export interface ServiceGrant {
  /** The principal to which the service's tokens link. */
  readonly principal: string;
  /** The derived policy, without the rules that the owner would refuse. Undefined if the policy is missing. */
  readonly policy: CompiledPolicy | undefined;
  /** Set if the owner would not grant the service in any place. `policy` then has no rules. */
  readonly stopReason: string | undefined;
  /** The host groups that an owner record no longer lists, with the principal of the service in each. */
  readonly lostGroups: readonly { readonly name: string; readonly principal: string; readonly reason: string }[];
  /** The `token_bound_cidrs` of the owner records. A request's address must lie within each list. */
  readonly addressLimits: readonly { readonly cidrs: readonly string[]; readonly reason: string }[];
  /** What `policy` lacks. */
  readonly lostRules: readonly LostRule[];
}

export interface LostRule {
  readonly path: string;
  readonly capabilities: ReadonlySet<Capability>;
  /** `pki-role` if the owner may use the PKI role that the definition names, but that role refuses the names. */
  readonly cause: 'owner' | 'pki-role';
  readonly reason: string;
}

interface StateSource {
  readonly state: (mount: MountId) => ReadableState;
}

/** Computes a grant. It must read the state only through `source`. */
export type GrantReview = (source: StateSource, scope: Scope, service: ServiceRecord) => ServiceGrant;

interface KeptGrant {
  readonly grant: ServiceGrant;
  /** The keys that the review has read, by mount. */
  readonly reads: readonly {
    readonly mount: MountId;
    readonly keys: readonly { readonly key: string; readonly version: number }[];
  }[];
}

/** Keeps the grant of each service while every key that its review has read is unchanged. */
export class ServiceGrantCache {
  /** An entry lasts while the state caches its record, so a write of the service and a restore end it. */
  readonly #kept = new WeakMap<ServiceRecord, KeptGrant>();
  readonly #review: GrantReview;

  constructor(review: GrantReview) {
    this.#review = review;
  }

  /**
   * Returns a service's grant, or undefined if there is no such service. The same object is returned while it is kept.
   * Each call reads the versions of the review's keys, so a transaction or a kept result depends on them.
   */
  find(source: StateSource, scope: Scope, name: string): ServiceGrant | undefined {
    const record = readServiceRecord(source.state(scope.mounts.service), name);
    if (record === undefined) return undefined;
    const kept = this.#kept.get(record);
    if (kept !== undefined && readsSameVersions(source, scope, kept)) return kept.grant;
    const reads = new ReadSet();
    // A tracked view has the version of its first read, which may be older than the value that it returns.
    const state = (mount: MountId): ReadableState =>
      reads.observe(mount, ignoreConflicts(source.state(mount), 'the versions are read again below'));
    const grant = this.#review({ state }, scope, record);
    const byMount = Map.groupBy(reads.listVersions(), ({ mount }) => mount);
    const reviewed = { grant, reads: [...byMount].map(([mount, keys]) => ({ mount, keys })) };
    this.#kept.set(record, reviewed);
    readsSameVersions(source, scope, reviewed);
    return grant;
  }
}

/** Reads every key, even after one that differs. */
function readsSameVersions(source: StateSource, { mounts }: Scope, { reads }: KeptGrant): boolean {
  let isSame = true;
  for (const { mount, keys } of reads) {
    const state = mount === mounts.system ? getRoutingState(source, mounts) : source.state(mount);
    for (const { key, version } of keys) if (state.version(key) !== version) isSame = false;
  }
  return isSame;
}

/** Returns why the owner refuses a credential of the service that has these links, or undefined if it does not. */
export function findPlaceLoss({ stopReason, lostGroups }: ServiceGrant, links: readonly Link[]): string | undefined {
  if (stopReason !== undefined || lostGroups.length === 0) return stopReason;
  return lostGroups.find(({ principal }) => links.some((link) => link.principal === principal))?.reason;
}

/** Returns the lost rule that allowed one of `capabilities` on a path. */
export function findLostRule(
  { lostRules }: ServiceGrant,
  path: string,
  capabilities: readonly Capability[],
): LostRule | undefined {
  return lostRules.find((rule) => rule.path === path && capabilities.some((one) => rule.capabilities.has(one)));
}

/** Refuses a request that a service's owner no longer grants. The token stays valid. */
export class OwnerDenialError extends LockstepError {
  readonly reason: string;

  constructor(reason: string, hint?: string) {
    super('denied', 'permission denied', {
      subcode: 'policy',
      hint: hint === undefined ? reason : `${reason}; ${hint}`,
    });
    this.reason = reason;
  }
}
