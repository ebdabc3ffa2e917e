import type { JsonObject } from '@lockstep/client/client';
import type { FieldDifference } from '@lockstep/reports/diff-fields';
import type { ImportReport } from './report.ts';
import { ResponseError, type MigrationClient } from './migration-client.ts';

export interface PlannedWrite {
  /** Path of the object's namespace with a trailing slash, relative to the namespace of the import. */
  readonly namespace?: string;
  readonly path: string;
  readonly kind: 'create' | 'change' | 'delete';
  readonly differences: readonly FieldDifference[];
}

/** The source, target, options and report shared by all steps of an import. */
export interface MigrationContext {
  readonly from: MigrationClient;
  readonly to: MigrationClient;
  /** A client for the last steps of a switch. The cluster rejects the writes of `to` to a switched mount. */
  readonly toSwitched?: MigrationClient;
  /** Identifies the source Vault and its namespace in import records. Without it, objects are not recorded. */
  readonly sourceId?: string;
  /** Runs `write`, or throws `ResponseError` if the step would lock the caller out. */
  readonly guardWrite?: (step: PlannedWrite, write: () => Promise<void>) => Promise<void>;
  readonly report: ImportReport;
  /** With `--raw`, a client for the source's root namespace, which has `sys/raw`. */
  readonly raw?: MigrationClient;
  /** Path of the source's namespace, with a trailing slash. Empty or absent for the root namespace. */
  readonly sourceNamespace?: string;
  /** The import of the parent namespace, if this one is part of it. */
  readonly parent?: MigrationContext;
  readonly isDryRun: boolean;
  /** Whether to overwrite differing target values with the source's. */
  readonly overwrites: boolean;
  /**
   * Whether to skip comparing the contents of secret versions that have the same number and creation time on both
   * servers.
   */
  readonly trustsTimestamps: boolean;
  /**
   * Whether to replace conflicting secret histories and transit keys on the target. Set only while the source Vault
   * still serves the mount.
   */
  readonly replaces?: boolean;
  /** Called with each resource's state as read from the source, or undefined if it does not exist. */
  readonly onRead?: (path: string, state: object | undefined) => void;
  /** Paths and field names of restrictions that the operator agrees to lose (`--accept-loss`). */
  readonly accepted?: ReadonlySet<string>;
  /** The source's names of the policies that have another name here. */
  readonly renamedPolicies?: readonly string[];
  /** Whether to report objects missing from the target as differences instead of copying them. */
  readonly comparesOnly?: boolean;
  /** Whether to write an object even if the target has equal fields, because its write-only fields may differ. */
  readonly rewrites?: boolean;
  readonly parallel: number;
  /** Returns the current time, in milliseconds since the Unix epoch. */
  readonly getTimeMs: () => number;
  /** Operator-supplied passwords and keys that Vault does not return, by API path. */
  readonly given: ReadonlyMap<string, JsonObject>;
}

/** Processes resources with bounded concurrency. A rejected request is reported and does not stop the others. */
export async function forEachConcurrently<T>(
  { report, parallel }: Pick<MigrationContext, 'report' | 'parallel'>,
  resources: AsyncIterable<T> | Iterable<T>,
  action: { readonly pathOf: (resource: T) => string; readonly move: (resource: T) => Promise<void> },
): Promise<void> {
  const iterator = Symbol.asyncIterator in resources ? resources[Symbol.asyncIterator]() : resources[Symbol.iterator]();
  // Workers take turns pulling from the iterator, so listing never runs ahead of processing.
  let turn: Promise<unknown> = Promise.resolve();
  const next = async (): Promise<IteratorResult<T>> => {
    const pending = turn.then(async () => await iterator.next());
    turn = pending.catch(() => undefined);
    return await pending;
  };
  let isAborted = false;
  const work = async (): Promise<void> => {
    for (let item = await next(); item.done !== true && !isAborted; item = await next()) {
      const { value } = item;
      await runImportStepAndReportFailure(report, action.pathOf(value), () => action.move(value)).catch(
        (error: unknown) => {
          // Stop all workers on a fatal error, such as an unreachable server.
          isAborted = true;
          throw error;
        },
      );
    }
  };
  await Promise.all(Array.from({ length: parallel }, work));
}

/** Runs `action`. If a server returns an error, adds it to the import report as a failure of `path`. */
export async function runImportStepAndReportFailure(
  report: ImportReport,
  path: string,
  action: () => Promise<void>,
): Promise<void> {
  try {
    await action();
  } catch (error) {
    if (!(error instanceof ResponseError)) throw error;
    report.addFinding(path, 'failed', error.message);
  }
}

/**
 * Reports a security restriction that the source Vault enforces but Lockstep would not. This blocks the mount's
 * migration until the operator accepts the loss, by passing either the path or every name in `fields` to
 * `--accept-loss`.
 */
export function reportUnenforcedRestriction(
  { report, accepted = new Set() }: MigrationContext,
  path: string,
  reason: string,
  fields: readonly string[] = [],
): void {
  const isAccepted = accepted.has(path) || (fields.length > 0 && fields.every((field) => accepted.has(field)));
  report.addFinding(path, isAccepted ? 'incomplete' : 'cannot-move', reason);
}

/**
 * Deletes a resource from the target cluster because the source Vault does not have it. Does nothing unless the
 * migration's `replaces` option is set.
 */
export async function deleteFromTarget({ to, replaces }: MigrationContext, path: string): Promise<void> {
  if (replaces === true && (await to.request('GET', path)) !== undefined) await to.request('DELETE', path);
}

/** Lists the keys at a path. Returns an empty list if the path does not exist. */
export async function listNames(server: MigrationClient, path: string): Promise<readonly string[]> {
  const { keys = [] } = (await server.request('LIST', path)) ?? {};
  return Array.isArray(keys) ? keys.map(String) : [];
}

export interface Mount {
  /** The mount path, with a trailing slash. Auth methods have the `auth/` prefix. */
  readonly path: string;
  readonly type: string;
  readonly info: JsonObject;
}
