import { encodeCounter } from '@lockstep/contract/counter';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import {
  enrollmentRuleCodec,
  type HostReported,
  type IdentityFact,
  silenceCheckCodec,
  storedHostCodec,
} from '../facts.generated.ts';
import {
  barredHostPrefix,
  countGroupHosts,
  enrollmentRulePrefix,
  silenceCheckPrefix,
  groupHostCountKey,
  groupHostsPrefix,
  hostPrefix,
  hostReportPrefix,
  readHost,
} from './records.ts';
import { decodeHostStage } from './stage.ts';

export function applyHostFact(
  state: WritableState,
  fact: Extract<IdentityFact, { readonly type: `${'host' | 'enrollmentRule' | 'silenceCheck'}${string}` }>,
  timeMs: number,
): undefined {
  switch (fact.type) {
    case 'hostStored':
      state.put(hostPrefix + fact.name, storedHostCodec.encode(fact));
      state.put(groupHostsPrefix(fact.group) + fact.name, emptyValue);
      if (decodeHostStage(fact).kind === 'invited') state.wake(hostPrefix + fact.name, fact.expiresMs);
      return count(state, fact.group, 1);
    case 'hostReported':
      return storeReport(state, fact);
    case 'hostRemoved':
      return remove(state, fact.name, timeMs);
    case 'hostBarred':
      state.put(barredHostPrefix + fact.name, Buffer.from(fact.group));
      return undefined;
    case 'hostAllowed':
      state.delete(barredHostPrefix + fact.name);
      return undefined;
    case 'enrollmentRuleStored':
      state.put(enrollmentRulePrefix + fact.group, enrollmentRuleCodec.encode(fact));
      return resetSilenceCheck(state, fact.group, fact.removeAfterSeconds > 0 ? timeMs : undefined);
    case 'enrollmentRuleRemoved':
      state.delete(enrollmentRulePrefix + fact.group);
      return resetSilenceCheck(state, fact.group, undefined);
    case 'silenceCheckScheduled':
      state.put(silenceCheckPrefix + fact.group, silenceCheckCodec.encode(fact));
      state.wake(silenceCheckPrefix + fact.group, fact.dueMs);
      return undefined;
    default:
      return fact satisfies never;
  }
}

function resetSilenceCheck(state: WritableState, group: string, dueMs: number | undefined): undefined {
  state.delete(silenceCheckPrefix + group);
  state.wake(silenceCheckPrefix + group, dueMs);
}

/** Ends the stage `invited`. A report leads to `enrolled`, and a fact without a contact to `expired`. */
function storeReport(state: WritableState, { name, contactMs, nextReportMs, reportJson }: HostReported): undefined {
  const before = readHost(state, name);
  if (before === undefined) return;
  state.put(hostPrefix + name, storedHostCodec.encode({ ...before, expiresMs: 0, contactMs, nextReportMs }));
  if (reportJson !== '') state.put(hostReportPrefix + name, Buffer.from(reportJson));
  if (decodeHostStage(before).kind === 'invited') state.wake(hostPrefix + name, undefined);
}

function remove(state: WritableState, name: string, timeMs: number): undefined {
  const before = readHost(state, name);
  if (before === undefined) return;
  for (const prefix of [hostPrefix, hostReportPrefix, groupHostsPrefix(before.group)]) state.delete(prefix + name);
  if (decodeHostStage(before).kind === 'invited') state.wake(hostPrefix + name, undefined);
  count(state, before.group, -1);
  if (countGroupHosts(state, before.group) === 0) state.wake(groupHostCountKey(before.group), timeMs);
}

function count(state: WritableState, group: string, change: 1 | -1): undefined {
  const total = countGroupHosts(state, group) + change;
  if (total === 0) state.delete(groupHostCountKey(group));
  else state.put(groupHostCountKey(group), encodeCounter(total));
}
