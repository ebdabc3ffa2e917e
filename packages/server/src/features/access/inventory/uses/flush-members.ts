import type { Consensus } from '@lockstep/core/port';
import { useFlushTimeoutMs } from '../../../../apply/inventory/limits.ts';
import { requestDeadlineMs } from '../../../../limits.ts';
import type { LogWriter } from '../../../../request/runtime-interfaces.ts';
import type { MemberQueries } from '../../../../background/member-queries.ts';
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
  runtime: LogWriter,
  writer: UseWriter,
): FlushMembers {
  const query = memberQueries.define(consensus, {
    topic: 'flush-uses',
    timeoutMs: useFlushTimeoutMs,
    handle: async () => ({ kind: 'flushed' as const, unsaved: await writer.flush(useFlushTimeoutMs) }),
  });
  return coalesce(async () => {
    const targets = consensus.status().members;
    const members = (await query(targets, () => ({}), undefined)).map((outcome) => ({
      node: outcome.node.node,
      name: outcome.node.name,
      unsaved: outcome.kind === 'flushed' ? outcome.unsaved : undefined,
    }));
    return { members, nowMs: await runtime.confirmRead(performance.now() + requestDeadlineMs) };
  });
}
