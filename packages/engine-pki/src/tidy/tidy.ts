// Tidy deletes expired records on the leader, one page at a time. Its progress is replicated, so a new leader resumes
// it.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { buildReplyWithWarnings } from '../issuers/ca-certificate.ts';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, type FieldValues } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { ReadableState } from '@lockstep/contract/state';
import { formatIsoTime } from '../iso-time.ts';
import { autoTidyKey, tidyStatusKey } from '../keys.ts';
import { tidyIntervalSecondsDefault } from '../limits.ts';
import {
  type AutoTidy,
  autoTidyCodec,
  type PkiFact,
  type TidyRun,
  tidyRunCodec,
  type TidyOptions,
} from '../facts.generated.ts';
import { deleteExpiredIssuers, scanExpiredRecords } from './expired.ts';
import {
  formatStoredOnlySettings,
  mergeStoredOnlySettings,
  storedOnlyTidyFields,
  getStoredOnlyWarnings,
} from './stored-only-settings.ts';
import {
  isAnyTidyOperationEnabled,
  missingTidyOperationHint,
  type TidyParams,
  tidyFields,
  defaultTidyOptions,
  mergeTidyOptions,
  formatTidyOptions,
} from './tidy-fields.ts';

/** Minimum interval between automatic tidy runs, each of which scans all issuers and roles. */
const tidyIntervalSecondsMin = 60;

function startTidy(call: Call, values: TidyParams): Decision<PkiFact> {
  const work = mergeTidyOptions(defaultTidyOptions, values);
  const acceptedReply = (warning: string): Decision<PkiFact>['reply'] => ({
    warnings: [warning],
    http: { status: 202, headers: {} },
  });
  if (!isAnyTidyOperationEnabled(work))
    return {
      reply: acceptedReply(`Manual tidy requested but no tidy operations were set. ${missingTidyOperationHint}`),
    };
  if (getLastRun(call.state)?.state === 'running')
    return { reply: acceptedReply('Tidy operation already in progress.') };
  return {
    facts: [{ type: 'tidyAdvanced', run: createRun(work, call.now), serials: [] }],
    reply: acceptedReply('Tidy operation successfully started. Read tidy-status for its progress.'),
  };
}

const createRun = (work: TidyOptions, startedMs: number): TidyRun => ({
  ...tidyRunCodec.initial,
  state: 'running',
  options: work,
  startedMs,
});

function getLastRun(state: ReadableState): TidyRun | undefined {
  const stored = state.get(tidyStatusKey);
  return stored === undefined ? undefined : tidyRunCodec.decode(stored);
}

export function getAutoTidySettings(state: ReadableState): AutoTidy {
  const stored = state.get(autoTidyKey);
  return stored === undefined
    ? {
        isEnabled: false,
        intervalSeconds: tidyIntervalSecondsDefault,
        options: defaultTidyOptions,
        storedOnly: undefined,
      }
    : autoTidyCodec.decode(stored);
}

/** Runs one step of the current tidy operation, or starts a scheduled one. */
export async function runTidyStep(call: Call): Promise<Decision<PkiFact>> {
  const run = getLastRun(call.state);
  if (run?.state !== 'running' || run.options === undefined) {
    const { isEnabled, options: work } = getAutoTidySettings(call.state);
    if (!isEnabled || work === undefined) return { reply: {} };
    return { facts: [{ type: 'tidyAdvanced', run: createRun(work, call.now), serials: [] }], reply: {} };
  }
  const page = await scanExpiredRecords(call, run.next, run.options);
  const isLast = page.next === undefined;
  const issuers = isLast && run.options.expiredIssuers ? await deleteExpiredIssuers(call, run.options) : undefined;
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
    reply: {},
  };
}

function cancelTidy(call: Call): Decision<PkiFact> {
  const run = getLastRun(call.state);
  if (run?.state !== 'running')
    return { reply: { warnings: ['Tidy operation cannot be cancelled as none is currently running.'] } };
  const cancelled: TidyRun = { ...run, state: 'cancelled', finishedMs: call.now };
  return { facts: [{ type: 'tidyAdvanced', run: cancelled, serials: [] }], reply: { data: formatStatus(cancelled) } };
}

function readTidyStatus(call: Call): Decision<PkiFact> {
  return { reply: { data: formatStatus(getLastRun(call.state)) } };
}

function formatStatus(run: TidyRun | undefined): JsonObject {
  const state = run === undefined ? 'Inactive' : `${run.state.charAt(0).toUpperCase()}${run.state.slice(1)}`;
  const work = formatTidyOptions(run?.options ?? defaultTidyOptions);
  const nullOptions = Object.fromEntries(Object.keys(work).map((name) => [name, null]));
  return {
    ...(run === undefined ? nullOptions : work),
    state,
    error: null,
    message: null,
    time_started: run === undefined ? null : formatIsoTime(run.startedMs),
    time_finished: run?.finishedMs === undefined ? null : formatIsoTime(run.finishedMs),
    cert_store_deleted_count: run?.certificatesDeleted ?? null,
    revoked_cert_deleted_count: run?.revokedDeleted ?? null,
    missing_issuer_cert_count: run === undefined ? null : 0,
    issuers_deleted_count: run?.issuersDeleted ?? null,
    acme_account_deleted_count: run?.acmeDeleted ?? null,
    // Tidy never deletes ACME orders, because each order has its own scheduled deletion.
    acme_orders_deleted_count: run === undefined ? null : 0,
    current_cert_store_count: null,
    current_revoked_cert_count: null,
  };
}

export type AutoTidyParams = FieldValues<typeof autoTidyFields>;
const autoTidyFields = {
  ...tidyFields,
  enabled: booleanField({ description: 'enable automatic tidy' }),
  interval_duration: durationField({
    description: 'interval between the end of one tidy and the start of the next',
    creationDefault: { value: tidyIntervalSecondsDefault },
  }),
  ...storedOnlyTidyFields,
};

const route = createRouteFactory<PkiFact>();

export const tidyRoutes: readonly Route<PkiFact>[] = [
  route.harmless({
    operation: 'read',
    path: 'config/auto-tidy',
    summary: 'Read the automatic tidy configuration',
    fields: {},
    handle: readAutoTidy,
  }),
  route.reviewed({
    operation: 'write',
    path: 'config/auto-tidy',
    summary: 'Configure automatic tidy',
    fields: autoTidyFields,
    form: { common: ['enabled', 'interval_duration', 'tidy_cert_store', 'tidy_revoked_certs', 'safety_buffer'] },
    handle: writeAutoTidy,
  }),
  route.reviewed({
    operation: 'write',
    path: 'tidy',
    summary: 'Start deleting expired certificates, issuers or ACME accounts',
    fields: tidyFields,
    allowedWhenDiskFull: true,
    handle: startTidy,
  }),
  route.reviewed({
    operation: 'write',
    path: 'tidy-cancel',
    summary: 'Cancel the running tidy operation',
    fields: {},
    handle: cancelTidy,
  }),
  route.harmless({
    operation: 'read',
    path: 'tidy-status',
    summary: 'Read the status of the latest tidy operation',
    fields: {},
    handle: readTidyStatus,
  }),
];

function readAutoTidy(call: Call): Decision<PkiFact> {
  return { reply: { data: formatAutoTidy(getAutoTidySettings(call.state)) } };
}

function writeAutoTidy(call: Call, values: AutoTidyParams): Decision<PkiFact> {
  const before = getAutoTidySettings(call.state);
  const work = mergeTidyOptions(before.options ?? defaultTidyOptions, values);
  const storedOnly = mergeStoredOnlySettings(values, before.storedOnly);
  const settings: AutoTidy = {
    isEnabled: values.enabled ?? before.isEnabled,
    intervalSeconds: values.interval_duration ?? before.intervalSeconds,
    options: work,
    storedOnly,
  };
  if (settings.intervalSeconds < tidyIntervalSecondsMin)
    throw new LockstepError('invalid-input', `interval_duration must be at least ${tidyIntervalSecondsMin}s`);
  const hasOperation = isAnyTidyOperationEnabled(work) || storedOnly.flags.some((name) => name.startsWith('tidy_'));
  if (settings.isEnabled && !hasOperation)
    throw new LockstepError(
      'invalid-input',
      `Auto-tidy enabled but no tidy operations were requested. ${missingTidyOperationHint}`,
    );
  const reply = buildReplyWithWarnings(formatAutoTidy(settings), getStoredOnlyWarnings(values));
  return { facts: [{ type: 'autoTidyConfigured', settings }], reply };
}

function formatAutoTidy({ isEnabled, intervalSeconds, options: work, storedOnly }: AutoTidy): JsonObject {
  return {
    ...formatTidyOptions(work ?? defaultTidyOptions),
    enabled: isEnabled,
    interval_duration: intervalSeconds,
    ...formatStoredOnlySettings(storedOnly),
  };
}
