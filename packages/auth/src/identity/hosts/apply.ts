import { encodeCounter } from '@lockstep/contract/counter';
import { emptyValue, type WritableState } from '@lockstep/contract/state';
import { type HostReported, type IdentityFact, storedHostCodec } from '../facts.generated.ts';
import {
  countGroupHosts,
  groupHostCountKey,
  groupHostsPrefix,
  hostPrefix,
  hostReportPrefix,
  readHost,
} from './records.ts';

export function applyHostFact(
  state: WritableState,
  fact: Extract<IdentityFact, { readonly type: `host${string}` }>,
  timeMs: number,
): undefined {
  switch (fact.type) {
    case 'hostStored':
      state.put(hostPrefix + fact.name, storedHostCodec.encode(fact));
      state.put(groupHostsPrefix(fact.group) + fact.name, emptyValue);
      state.wake(hostPrefix + fact.name, fact.expiresMs);
      return count(state, fact.group, 1);
    case 'hostReported':
      return storeReport(state, fact);
    case 'hostRemoved':
      return remove(state, fact.name, timeMs);
    default:
      return fact satisfies never;
  }
}

function storeReport(state: WritableState, { name, contactMs, nextReportMs, reportJson }: HostReported): undefined {
  const before = readHost(state, name);
  if (before === undefined) return;
  state.put(hostPrefix + name, storedHostCodec.encode({ ...before, expiresMs: 0, contactMs, nextReportMs }));
  if (reportJson !== '') state.put(hostReportPrefix + name, Buffer.from(reportJson));
  if (before.expiresMs > 0) state.wake(hostPrefix + name, undefined);
}

function remove(state: WritableState, name: string, timeMs: number): undefined {
  const before = readHost(state, name);
  if (before === undefined) return;
  for (const prefix of [hostPrefix, hostReportPrefix, groupHostsPrefix(before.group)]) state.delete(prefix + name);
  if (before.expiresMs > 0) state.wake(hostPrefix + name, undefined);
  count(state, before.group, -1);
  if (countGroupHosts(state, before.group) === 0) state.wake(groupHostCountKey(before.group), timeMs);
}

function count(state: WritableState, group: string, change: 1 | -1): undefined {
  const total = countGroupHosts(state, group) + change;
  if (total === 0) state.delete(groupHostCountKey(group));
  else state.put(groupHostCountKey(group), encodeCounter(total));
}
