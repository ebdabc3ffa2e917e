import type { Consensus } from '@lockstep/core/port';
import { useFlushTimeoutMs, usesFactVersion } from '../../../apply/uses/limits.ts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter } from '../../../request/host-interfaces.ts';
import type { MemberQueries } from '../../cluster/member-queries.ts';
import { coalesce } from './coalesce.ts';
import type { FlushMembers } from './evidence.ts';
import type { UseWriter } from './use-writer.ts';

interface FlushDependencies {
  readonly memberQueries: MemberQueries;
  readonly consensus: Pick<Consensus, 'status' | 'callMember'>;
}

/** Lets the other members flush this node's uses, and returns the function that flushes all members. */
export function defineMemberFlush(
  { memberQueries, consensus }: FlushDependencies,
  host: LogWriter,
  writer: UseWriter,
): FlushMembers {
  const query = memberQueries.define(consensus, {
    topic: 'flush-uses',
    since: usesFactVersion,
    timeoutMs: useFlushTimeoutMs,
    handle: async () => ({ kind: 'flushed' as const, unsaved: await writer.flush(useFlushTimeoutMs) }),
  });
  return coalesce(async () => {
    const targets = host.factVersion < usesFactVersion ? [] : consensus.status().members;
    const members = (await query(targets, () => ({}), undefined)).map((outcome) => ({
      node: outcome.node.node,
      name: outcome.node.name,
      unsaved: outcome.kind === 'flushed' ? outcome.unsaved : undefined,
    }));
    return { members, nowMs: await host.confirmRead(performance.now() + requestDeadlineMs) };
  });
}
