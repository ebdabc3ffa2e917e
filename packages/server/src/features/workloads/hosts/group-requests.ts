import type { ParentFact } from '@lockstep/contract/delegation';
import type { Call } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import type { HostIdentity } from '@lockstep/reports/service-reports';

/**
 * The policy and roles of a host group, which `features/workloads/services` maintains.
 * Changes join the call's transaction.
 */
export interface GroupRequests {
  /** Creates or repairs the objects. */
  readonly ensure: () => Promise<void>;
  /** Notes that the group has no hosts any more. */
  readonly release: () => Promise<void>;
  readonly describe: () => Omit<HostIdentity, 'name' | 'group'>;
  /** Runs the handler of another route, and returns its data. */
  readonly read: (path: string) => Promise<JsonObject | undefined>;
  readonly write: (path: string, data: JsonObject) => Promise<JsonObject>;
  /** Audits the changes, and returns their facts. Call it once nothing can refuse the request. */
  readonly finish: () => Promise<readonly ParentFact[]>;
}

export type OpenGroup = (call: Call, group: string) => GroupRequests;
