// A combined request carries several bodies for one route. They share an admission, a transaction and a pair of audit
// lines. The node declines it wherever single requests could be treated differently. See docs/reference/batches.md.
import type { Call, EncodedDecision } from '@lockstep/contract/engine';
import { assert, isClientError, LockstepError } from '@lockstep/contract/errors';
import { parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { validateUndeclaredFields } from '@lockstep/contract/vault-fields';
import { mapYielding } from '@lockstep/contract/work-budget';
import { readSourceVaultConfig } from '@lockstep/engine-system/forwarding/records';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { AdmittedRequest } from '../../admitted-request.ts';
import type { ApiRequest } from '../../api-request.ts';
import type { StateReader } from '../../runtime-interfaces.ts';
import { warnOfUnknownFields } from '../../response-format.ts';

/**
 * Items of a combined request that run concurrently, and without a yield between them.
 * Threads can then sign in parallel.
 */
const combinedItemsPerStep = 8;

type Items = NonNullable<ApiRequest['items']>;
type ItemOutcome = { readonly decision: EncodedDecision } | { readonly error: unknown };

/**
 * Completes the admission of a combined request. The returned route runs the original handler once for each item.
 *
 * @throws {LockstepError} `invalid-input` if the items must be sent singly.
 */
export function admitCombinedRequest(
  runtime: Pick<StateReader, 'state'>,
  request: ApiRequest,
  items: Items,
  admitted: AdmittedRequest,
): AdmittedRequest {
  const { route, token, call, target } = admitted;
  const isCombinable =
    token?.numUses === 0 &&
    request.wrapTtl === undefined &&
    // During a migration, any path may belong to the source Vault.
    readSourceVaultConfig(runtime.state(clusterMounts.forwarding)) === undefined &&
    route.isCombinable?.(call, target.pathParameters) === true;
  if (!isCombinable) throw createDeclinedError();
  const handle = async (shared: Call): Promise<EncodedDecision> =>
    mergeOutcomes(await decideItems(request, items, { ...admitted, call: shared }));
  return { ...admitted, unknownFields: [], route: { ...route, handle } };
}

/** The error has no reason, because its client may be unauthorized. */
export function createDeclinedError(): LockstepError {
  return new LockstepError('invalid-input', 'these requests cannot be combined; send each by itself');
}

async function decideItems(
  request: ApiRequest,
  items: Items,
  admitted: AdmittedRequest,
): Promise<readonly ItemOutcome[]> {
  const { route, engine, target } = admitted;
  let { call } = admitted;
  const decide = async (data: Items[number]): Promise<ItemOutcome> => {
    try {
      const { values, unknown } = parseFields(target.fields, data, target.pathParameters);
      const ignored = validateUndeclaredFields(engine.vaultFields ?? [], { ...request, data }, unknown);
      const decision = await route.handle(call, values as never);
      if (ignored.length === 0 || typeof decision.reply === 'function') return { decision };
      return { decision: { ...decision, reply: warnOfUnknownFields(decision.reply, ignored, data) } };
    } catch (error) {
      return { error };
    }
  };
  // In a retry, only the first decision may revoke what the earlier attempt issued.
  const stepSize = call.supersedes === undefined ? combinedItemsPerStep : 1;
  const steps = Map.groupBy(items, (_, index) => Math.floor(index / stepSize)).values();
  const outcomes = await mapYielding(steps, async (step) => {
    const decided = await Promise.all(step.map(decide));
    if (decided.some((one) => 'decision' in one)) call = { ...call, supersedes: undefined };
    return decided;
  });
  return outcomes.flat();
}

/** The members of a decision that `mergeOutcomes` keeps. */
const mergedMembers: ReadonlySet<string> = new Set([
  'facts',
  'expects',
  'events',
  'reply',
  'isUntracked',
  'isCheapToApply',
]);

function mergeOutcomes(outcomes: readonly ItemOutcome[]): EncodedDecision {
  const decisions: EncodedDecision[] = [];
  // The audit log hashes the results, but not the warnings, in which a search finds the refused items.
  const warnings: string[] = [];
  const results = outcomes.map((outcome, index): JsonObject => {
    if ('error' in outcome) {
      const { error } = outcome;
      if (!(error instanceof LockstepError && isClientError(error))) throw error;
      const message = error.hint === undefined ? error.message : `${error.message}; ${error.hint}`;
      warnings.push(`request ${index} was refused: ${error.code}: ${message}`);
      return { error: message, error_code: error.code, error_subcode: error.subcode, error_field: error.field };
    }
    const { decision } = outcome;
    // A role can begin to generate leases after the admission.
    if (!Object.keys(decision).every((name) => mergedMembers.has(name))) throw createDeclinedError();
    decisions.push(decision);
    assert(typeof decision.reply !== 'function', 'the reply of a combinable route must not depend on apply');
    const { data = {}, warnings: own } = decision.reply;
    return own === undefined ? data : { ...data, warnings: own };
  });
  return {
    facts: decisions.flatMap(({ facts = [] }) => facts),
    expects: decisions.flatMap(({ expects = [] }) => expects),
    events: decisions.flatMap(({ events = [] }) => events),
    isUntracked: decisions.some(({ isUntracked }) => isUntracked === true),
    isCheapToApply: decisions.every(({ isCheapToApply }) => isCheapToApply === true),
    reply: { data: { results }, ...(warnings.length > 0 && { warnings }) },
  };
}
