// Tidy deletes expired records on the leader, one page at a time. Its progress is replicated, so a new leader resumes
// it.
import { type Call, type Decision, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldSpec } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { isoTime } from '../iso-time.ts';
import { autoTidyKey, tidyKey } from '../keys.ts';
import { tidyIntervalMin } from '../limits.ts';
import {
  type AutoTidy,
  autoTidyCodec,
  type PkiFact,
  type TidyRun,
  tidyRunCodec,
  type TidyOptions,
} from '../facts.generated.ts';
import { expiredIssuers, nextPage } from './expired.ts';
import { hasWork, operations, type TidyValues, tidyFields, usualWork, workOf, workReply } from './tidy-fields.ts';

export function startTidy(call: Call, values: TidyValues): Decision<PkiFact> {
  const work = workOf(usualWork, values);
  const answer = (warning: string): Decision<PkiFact>['reply'] => ({
    warnings: [warning],
    http: { status: 202, headers: {} },
  });
  if (!hasWork(work)) return { reply: answer(`Manual tidy requested but no tidy operations were set. ${operations}`) };
  if (lastRun(call.state)?.state === 'running') return { reply: answer('Tidy operation already in progress.') };
  return {
    facts: [{ type: 'tidyAdvanced', run: begun(work, call.now), serials: [] }],
    expects: [unchanged(call.state, tidyKey)],
    reply: answer('Tidy operation successfully started. Read tidy-status for its progress.'),
  };
}

const begun = (work: TidyOptions, startedMs: number): TidyRun => ({
  ...tidyRunCodec.initial,
  state: 'running',
  options: work,
  startedMs,
});

function lastRun(state: ReadableState): TidyRun | undefined {
  const stored = state.get(tidyKey);
  return stored === undefined ? undefined : tidyRunCodec.decode(stored);
}

function settingsOf(state: ReadableState): AutoTidy {
  const stored = state.get(autoTidyKey);
  return stored === undefined
    ? { isEnabled: false, intervalSeconds: 12 * 3600, options: usualWork }
    : autoTidyCodec.decode(stored);
}

/** Runs one step of the current tidy operation, or starts a scheduled one. */
export async function advanceTidy(call: Call): Promise<Decision<PkiFact>> {
  const expects = [unchanged(call.state, tidyKey)];
  const run = lastRun(call.state);
  if (run?.state !== 'running' || run.options === undefined) {
    const { isEnabled, options: work } = settingsOf(call.state);
    if (!isEnabled || work === undefined) return { reply: {} };
    return { facts: [{ type: 'tidyAdvanced', run: begun(work, call.now), serials: [] }], expects, reply: {} };
  }
  const page = await nextPage(call, run.next, run.options);
  const isLast = page.next === undefined;
  const issuers = isLast && run.options.expiredIssuers ? await expiredIssuers(call, run.options) : undefined;
  const after: TidyRun = {
    ...run,
    state: isLast ? 'finished' : 'running',
    finishedMs: isLast ? call.now : undefined,
    next: page.next ?? '',
    certificatesDeleted: run.certificatesDeleted + page.expired.length,
    revokedDeleted: run.revokedDeleted + page.revoked.length,
    issuersDeleted: run.issuersDeleted + (issuers?.count ?? 0),
    acmeDeleted: run.acmeDeleted + page.accounts.length,
  };
  const serials = [...page.expired, ...page.revoked];
  return {
    facts: [
      ...(issuers?.facts ?? []),
      ...(page.accounts.length === 0 ? [] : [{ type: 'acmeAccountsDeleted', ids: page.accounts } as const]),
      { type: 'tidyAdvanced', run: after, serials },
    ],
    expects: [...expects, ...(issuers?.expects ?? [])],
    reply: {},
  };
}

export function cancelTidy(call: Call): Decision<PkiFact> {
  const run = lastRun(call.state);
  if (run?.state !== 'running')
    return { reply: { warnings: ['Tidy operation cannot be cancelled as none is currently running.'] } };
  const cancelled: TidyRun = { ...run, state: 'cancelled', finishedMs: call.now };
  return {
    facts: [{ type: 'tidyAdvanced', run: cancelled, serials: [] }],
    expects: [unchanged(call.state, tidyKey)],
    reply: { data: statusReply(cancelled) },
  };
}

export function readTidyStatus(call: Call): Decision<PkiFact> {
  return { reply: { data: statusReply(lastRun(call.state)) } };
}

function statusReply(run: TidyRun | undefined): JsonObject {
  const state = run === undefined ? 'Inactive' : `${run.state.charAt(0).toUpperCase()}${run.state.slice(1)}`;
  const work = workReply(run?.options ?? usualWork);
  const nothingChosen = Object.fromEntries(Object.keys(work).map((name) => [name, null]));
  return {
    ...(run === undefined ? nothingChosen : work),
    state,
    error: null,
    message: null,
    time_started: run === undefined ? null : isoTime(run.startedMs),
    time_finished: run?.finishedMs === undefined ? null : isoTime(run.finishedMs),
    cert_store_deleted_count: run?.certificatesDeleted ?? null,
    revoked_cert_deleted_count: run?.revokedDeleted ?? null,
    missing_issuer_cert_count: run === undefined ? null : 0,
    issuers_deleted_count: run?.issuersDeleted ?? null,
    acme_account_deleted_count: run?.acmeDeleted ?? null,
    // Orders are deleted by their own scheduled jobs, not by tidy.
    acme_orders_deleted_count: run === undefined ? null : 0,
    current_cert_store_count: null,
    current_revoked_cert_count: null,
  };
}

export interface AutoTidyValues extends TidyValues {
  readonly enabled: boolean | undefined;
  readonly interval_duration: number | undefined;
  readonly maintain_stored_certificate_counts: boolean | undefined;
  readonly publish_stored_certificate_count_metrics: boolean | undefined;
}
export const autoTidyFields: { readonly [K in keyof AutoTidyValues]: FieldSpec<AutoTidyValues[K]> } = {
  ...tidyFields,
  enabled: booleanField({ description: 'enable automatic tidy' }),
  interval_duration: durationField({ description: 'interval between the end of one tidy and the start of the next' }),
  maintain_stored_certificate_counts: booleanField({ description: 'ignored: counts are always maintained' }),
  publish_stored_certificate_count_metrics: booleanField({ description: 'ignored: count metrics are always published' }),
};

export function readAutoTidy(call: Call): Decision<PkiFact> {
  return { reply: { data: autoReply(settingsOf(call.state)) } };
}

export function writeAutoTidy(call: Call, values: AutoTidyValues): Decision<PkiFact> {
  const before = settingsOf(call.state);
  const work = workOf(before.options ?? usualWork, values);
  const settings: AutoTidy = {
    isEnabled: values.enabled ?? before.isEnabled,
    intervalSeconds: values.interval_duration ?? before.intervalSeconds,
    options: work,
  };
  if (settings.intervalSeconds < tidyIntervalMin)
    throw new LockstepError('invalid-input', `interval_duration must be at least ${tidyIntervalMin}s`);
  if (settings.isEnabled && !hasWork(work))
    throw new LockstepError('invalid-input', `Auto-tidy enabled but no tidy operations were requested. ${operations}`);
  return {
    facts: [{ type: 'autoTidyConfigured', settings }],
    expects: [unchanged(call.state, autoTidyKey)],
    reply: { data: autoReply(settings) },
  };
}

function autoReply({ isEnabled, intervalSeconds, options: work }: AutoTidy): JsonObject {
  return {
    ...workReply(work ?? usualWork),
    enabled: isEnabled,
    interval_duration: intervalSeconds,
    maintain_stored_certificate_counts: false,
    publish_stored_certificate_count_metrics: false,
  };
}
