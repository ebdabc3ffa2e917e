import type { Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, refuseNulls, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { createNodeRouteFactory, type NodeRoute } from '../../../../request/node-route.ts';
import { breakGlassFields } from '../../seals/break-glass.ts';
import type { StandbyResponse } from './plan-promotion.ts';
import type { PromotionSurvey, RegionPromoter } from './region-promoter.ts';

interface PromoteContext {
  readonly promoter: Pick<RegionPromoter, 'survey' | 'promote'>;
}

const fields = refuseNulls({
  key: breakGlassFields.key,
  by: textField({ description: 'User and machine to record in the log', default: '', max: 256 }),
  dry_run: booleanField({ description: 'Only report what the promotion would do', default: false }),
});

export const promoteRoute: NodeRoute<PromoteContext> = createNodeRouteFactory<PromoteContext>().reviewed({
  operation: 'write',
  path: 'regions/promote',
  summary: "Make this node's standby region the primary by force, with access to its data directory",
  access: 'data-directory',
  isPriority: true,
  fields,
  handle: promote,
});

async function promote(
  { promoter }: PromoteContext,
  { by, dry_run: isDryRun }: FieldValues<typeof fields>,
): Promise<Reply> {
  const survey = await promoter.survey();
  const { plan } = survey;
  if (isDryRun || plan.state === 'primary' || plan.state === 'promoting') return { data: formatSurvey(survey) };
  if (plan.state === 'refused') throw new LockstepError('failed-precondition', plan.reason);
  await promoter.promote(plan.survivor.node, by);
  return { data: { ...formatSurvey(survey), state: 'promoting' } };
}

function formatSurvey({ region, plan, responses }: PromotionSurvey): JsonObject {
  const contacts = responses.flatMap((response) => (response.kind === 'report' ? (response.lastContactMs ?? []) : []));
  const survivorId = plan.state === 'promoting' ? plan.candidate : undefined;
  return {
    region,
    state: plan.state,
    refusal: plan.state === 'refused' ? plan.reason : '',
    survivor: responses.find(({ node }) => node.node === survivorId)?.node.name ?? '',
    ...(plan.state === 'ready' && {
      survivor: plan.survivor.node.name,
      last_term: plan.survivor.lastTerm,
      last_index: plan.survivor.lastIndex,
      last_entry_time: formatTime(plan.survivor.lastEntryMs),
      last_contact: formatTime(Math.max(0, ...contacts)),
    }),
    members: responses.map(formatMember),
  };
}

function formatMember(response: StandbyResponse): JsonObject {
  const member = { id: String(response.node.node), name: response.node.name };
  if (response.kind === 'refused') return { ...member, error: response.message };
  const { lastTerm, lastIndex, lastContactMs = 0 } = response;
  return { ...member, last_term: lastTerm, last_index: lastIndex, last_contact: formatTime(lastContactMs) };
}

function formatTime(ms: number): string | null {
  return ms === 0 ? null : new Date(ms).toISOString();
}
