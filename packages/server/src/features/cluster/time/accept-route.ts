import { setTimeout } from 'node:timers/promises';
import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { Consensus } from '@lockstep/core/port';
import { memberDiagnosticsTimeoutMs, requestDeadlineMs, timeRewindMsMin } from '../../../limits.ts';
import type { LogWriter } from '../../../request/runtime-interfaces.ts';
import { createNodeRouteFactory, type NodeRoute } from '../../../request/node-route.ts';
import type { MemberQueries } from '../../../background/member-queries.ts';
import { type RewindContext, timeCorrectionFields } from './rewind-route.ts';
import { formatClockSurvey } from './survey-clocks.ts';

/** Interval at which `sys/time/accept` checks whether the cluster time has followed. */
const clockAcceptPollMs = 50;

/** Makes each member accept its clock's step, up to `untilMs` (milliseconds since the Unix epoch). */
export type ClockStepAcceptor = (untilMs: number, signal: AbortSignal) => Promise<unknown>;

interface AcceptContext extends RewindContext {
  readonly acceptClockStep: ClockStepAcceptor;
}

/** Like a rewind, the route takes no time: it only follows a majority of the voters' clocks. */
export const acceptRoute: NodeRoute<AcceptContext> = createNodeRouteFactory<AcceptContext>().reviewed({
  operation: 'write',
  path: 'time/accept',
  summary: "Set the cluster time forward to the voters' clocks, with access to a node's data directory",
  access: 'break-glass',
  isPriority: true,
  fields: timeCorrectionFields,
  handle: async (node, { dry_run: isDryRun }, { request }): Promise<Reply> => {
    const survey = await node.surveyClocks(request.signal);
    if (survey.leadMs === undefined)
      throw new LockstepError(
        'failed-precondition',
        'accepting a clock step needs the clocks of a majority of the voters; start or unseal the others',
      );
    const stepMs = -survey.leadMs < timeRewindMsMin ? 0 : -survey.leadMs;
    if (stepMs > 0 && !isDryRun) {
      await node.acceptClockStep(survey.nowMs + stepMs, request.signal);
      await waitForTime(node.runtime, survey.nowMs + stepMs);
    }
    return { data: { ...formatClockSurvey(survey), step_seconds: Math.round(stepMs / 1000) } };
  },
});

/** Waits until the leader has polled the voters' clocks again. */
async function waitForTime(runtime: Pick<LogWriter, 'confirmRead'>, timeMs: number): Promise<void> {
  const deadline = performance.now() + requestDeadlineMs;
  const createError = (cause?: unknown): LockstepError =>
    new LockstepError('outcome-unknown', 'the cluster time has not reached the clocks yet; run the command again', {
      cause,
    });
  while ((await runtime.confirmRead(deadline).catch((cause: unknown) => Promise.reject(createError(cause)))) < timeMs) {
    if (performance.now() > deadline) throw createError();
    await setTimeout(clockAcceptPollMs);
  }
}

/** Lets the other members make this node accept a step, and returns the function that asks all of them. */
export function defineClockStepAcceptor(dependencies: {
  readonly memberQueries: MemberQueries;
  readonly consensus: Pick<Consensus, 'status' | 'callMember' | 'acceptClockStep'>;
}): ClockStepAcceptor {
  const { memberQueries, consensus } = dependencies;
  const query = memberQueries.define(consensus, {
    topic: 'accept-clock-step',
    timeoutMs: memberDiagnosticsTimeoutMs,
    handle: ({ untilMs }: { readonly untilMs: number }) => {
      consensus.acceptClockStep(untilMs);
      return { kind: 'accepted' as const };
    },
  });
  return (untilMs, signal) => query(consensus.status().members, () => ({ untilMs }), signal);
}
