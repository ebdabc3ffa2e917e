// The token that `lockstep up` saves links to its node. A retirement of that link ends the token when the node is
// removed.
import { findRetirement } from '@lockstep/auth/token/containment/retirements';
import { principalRetiredCodec, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { deriveMemberPrincipal } from '@lockstep/auth/token/links';
import { type NodeId, rootNamespace } from '@lockstep/contract/ids';
import { clusterMounts } from '@lockstep/storage/mounts';
import { requestDeadlineMs } from '../../../limits.ts';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';

/** Retires those of the removed members that have no retirement, which a restore or an expiry may have deleted. */
export async function retireMembers(runtime: LogWriter, removed: readonly NodeId[]): Promise<void> {
  const mount = clusterMounts.token;
  const principals = removed
    .map(deriveMemberPrincipal)
    .filter((principal) => findRetirement(runtime.state(mount), principal) === undefined);
  if (principals.length === 0) return;
  const deadline = performance.now() + requestDeadlineMs;
  const retiredMs = (await runtime.confirmRead(deadline)) + runtime.time.offsetMs;
  const facts = principals.map((principal) => {
    const retirement = { ...principalRetiredCodec.initial, principal, tenant: rootNamespace, retiredMs };
    const fact = tokenFacts.encode({ type: 'principalRetired', ...retirement });
    return { mount, factVersion: runtime.factVersion, fact };
  });
  await runtime.recordFacts({ facts, expects: [] }, deadline);
}

/**
 * Returns a cluster time by which a removed member had left, or undefined if it is not retired yet. The time can be
 * much later than the removal, because an expired retirement is repeated.
 */
export function findRetiredMs(runtime: StateReader, node: NodeId): number | undefined {
  const retirement = findRetirement(runtime.state(clusterMounts.token), deriveMemberPrincipal(node));
  return retirement && retirement.blockedMs - runtime.time.offsetMs;
}
