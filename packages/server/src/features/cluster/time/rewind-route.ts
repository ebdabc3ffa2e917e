import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, refuseNulls } from '@lockstep/contract/fields';
import { internalMountId } from '@lockstep/storage/mounts';
import { rewindsStorageKey } from '@lockstep/storage/time-rewinds';
import { requestDeadlineMs, timeRewindMsMin } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { createNodeRouteFactory, type NodeRoute } from '../../../request/node-route.ts';
import type { Logger } from '../../../telemetry/log.ts';
import { toHostFactRecord } from '../../api/cleanup/sweep-mounts.ts';
import { breakGlassFields } from '../seals/break-glass.ts';
import { type ClockSurvey, type ClockSurveyor, formatClockSurvey } from './survey-clocks.ts';

/**
 * Earliest time to which the cluster time is set back. It precedes every build, so an earlier clock has lost its
 * setting.
 */
const timeRewindTargetMsMin = Date.UTC(2025, 0);

export interface RewindContext {
  readonly runtime: LogWriter;
  readonly surveyClocks: ClockSurveyor;
  readonly log: Logger;
}

export const timeCorrectionFields = refuseNulls({
  key: breakGlassFields.key,
  dry_run: booleanField({ description: 'Only compare the cluster time with the clocks', default: false }),
});

/** The route takes no time, so access to one node's machine cannot set a time that the other voters contradict. */
export const rewindRoute: NodeRoute<RewindContext> = createNodeRouteFactory<RewindContext>().reviewed({
  operation: 'write',
  path: 'time/rewind',
  summary: "Set the cluster time back to the voters' clocks, with access to a node's data directory",
  access: 'break-glass',
  isPriority: true,
  fields: timeCorrectionFields,
  handle: async (node, { dry_run: isDryRun }, { request }): Promise<Reply> => {
    const survey = await node.surveyClocks(request.signal);
    const byMs = isDryRun ? planRewindMs(survey) : await rewindClusterTime(node, survey);
    return { data: { ...formatClockSurvey(survey), rewind_seconds: Math.round(byMs / 1000) } };
  },
});

/**
 * Returns how far the cluster time must go back, or 0 if it is not ahead of the clocks.
 *
 * @throws {LockstepError} `failed-precondition` without a majority of plausible clocks.
 */
export function planRewindMs({ nowMs, leadMs }: ClockSurvey): number {
  if (leadMs === undefined)
    throw new LockstepError(
      'failed-precondition',
      'setting the time back needs the clocks of a majority of the voters; start, unseal or upgrade the others',
    );
  if (leadMs < timeRewindMsMin) return 0;
  if (nowMs - leadMs < timeRewindTargetMsMin)
    throw new LockstepError(
      'failed-precondition',
      `the voters' clocks show ${new Date(nowMs - leadMs).toISOString()}, which is before this program was built; correct them`,
    );
  return leadMs;
}

/**
 * Sets the cluster time back as {@link planRewindMs} says, and returns the amount.
 * Throws `contended` after a concurrent rewind.
 */
export async function rewindClusterTime({ runtime, log }: RewindContext, survey: ClockSurvey): Promise<number> {
  const byMs = planRewindMs(survey);
  if (byMs === 0) return 0;
  const { nowMs, rewindsVersion: version } = survey;
  const facts = [toHostFactRecord(runtime, { type: 'timeRewound', byMs })];
  const expects = [{ kind: 'unchanged', mount: internalMountId, key: rewindsStorageKey, version }] as const;
  await runtime.recordFacts({ facts, expects, decidedMs: nowMs }, performance.now() + requestDeadlineMs);
  log.warn('time-rewound', { from: new Date(nowMs).toISOString(), to: new Date(nowMs - byMs).toISOString() });
  return byMs;
}
