import type { JsonObject } from '@lockstep/client/client';
import type { FieldDifference } from '@lockstep/reports/diff-fields';
import type { DeclaredResource } from './declared-resource.ts';
import type { WriteOnlyPlan } from './write-only.ts';

/** A planned change to one resource. */
export interface PlanStep {
  /** Path of the resource's namespace with a trailing slash, relative to the one in which the file is applied. */
  readonly namespace?: string;
  readonly path: string;
  readonly kind: 'create' | 'change' | 'delete';
  readonly differences: readonly FieldDifference[];
  readonly declared?: DeclaredResource;
  /** What a deletion removes besides the resource's settings. */
  readonly loses?: string | undefined;
  /** True for a deletion whose loss the caller has accepted. */
  readonly isIrreplaceable?: boolean;
  /** The reasons why the cluster cannot make this change. */
  readonly obstacles?: readonly string[];
  /** The source location of the obstacles, if it is more exact than the resource's. */
  readonly place?: string;
  /** For a change: what it does with the fields that no read returns. */
  readonly writeOnly?: WriteOnlyPlan | undefined;
  /** True if the change lets a disabled entity log in again. */
  readonly reenables?: boolean;
  /** For a service: how its derived objects differ from its stored definition. */
  readonly edits?: readonly string[];
  /** For a service: the changes of roles and configurations from which it derives settings. */
  readonly outdated?: readonly string[];
  /** For a service: its policy and roles after the step. Undefined if they are not known. */
  readonly derived?: readonly { readonly path: string; readonly data: JsonObject }[];
}
