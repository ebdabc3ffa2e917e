import type { JsonObject } from '@lockstep/client/client';
import { isObject, getObject } from '../api.ts';
import { formatValue } from '../output.ts';
import { type Finding, okFinding, problemFinding, warningFinding } from './finding.ts';

/** The API responses that `doctor` uses for its cluster-wide checks. */
export interface ClusterState {
  /** Response of `sys/cluster/members`. */
  readonly members: JsonObject;
  /** Response of `sys/cluster/upgrade`. */
  readonly upgrade: JsonObject;
  /** Response of `sys/seals`. */
  readonly seals: JsonObject;
  /** Response of `sys/leases`: leases whose revocation is failing. */
  readonly leases: JsonObject;
  /** Response of `sys/audit`. */
  readonly audit: JsonObject;
}

export function diagnoseCluster(state: ClusterState): readonly Finding[] {
  return [
    quorumFinding(getObject(state.members, 'quorum') ?? {}),
    ...upgradeFindings(state.upgrade),
    ...sealFindings(state.seals),
    ...leaseFindings(state.leases),
    auditFinding(state.audit),
  ];
}

function quorumFinding(quorum: JsonObject): Finding {
  const voters = Array.isArray(quorum['voters']) ? quorum['voters'].length : 0;
  const left = Number(quorum['failures_left']);
  if (Number(quorum['failures_tolerated']) === 0)
    return warningFinding(
      `the cluster can't tolerate a failure (voters: ${voters}); three voters tolerate one`,
      'lockstep cluster invite -field=token > join-token   (docs/operations/membership.md)',
    );
  if (left <= 0) return problemFinding('one more voter failure will stop all writes', 'lockstep cluster members');
  return okFinding(`${voters} voters, of which ${left} more may fail`);
}

function upgradeFindings({ can_finish: canFinish, blocked_reason: blockedReason }: JsonObject): readonly Finding[] {
  if (canFinish === true)
    return [
      warningFinding('all members run the new build, but the upgrade is not finished', 'lockstep upgrade finish'),
    ];
  return typeof blockedReason === 'string' && blockedReason !== ''
    ? [warningFinding(`the upgrade can't be finished yet: ${blockedReason}`, 'lockstep upgrade status')]
    : [];
}

function sealFindings({ seals }: JsonObject): readonly Finding[] {
  const all = Array.isArray(seals) ? seals.filter(isObject) : [];
  const missing = all.filter((seal) => seal['on_this_node'] === false);
  return [
    okFinding(`the cluster can be unsealed by ${all.map((seal) => formatValue(seal['name'])).join(', or ')}`),
    ...missing.map(({ name }) =>
      warningFinding(
        `this node can't use the seal ${formatValue(name)}: its configuration lacks it`,
        'add it to the node’s configuration, and restart the node   (docs/operations/seals.md)',
      ),
    ),
  ];
}

function leaseFindings({ lease_count: count }: JsonObject): readonly Finding[] {
  return Number(count) > 0
    ? [
        warningFinding(
          `${formatValue(count)} leases have ended, but their revocation is failing`,
          'lockstep read sys/leases',
        ),
      ]
    : [];
}

function auditFinding(audit: JsonObject): Finding {
  const devices = Object.values(audit).filter((device) => isObject(device) && 'type' in device).length;
  return devices > 1
    ? okFinding(`${devices} audit devices`)
    : warningFinding(
        "only one audit device: requests fail whenever it can't write",
        'add a second device under "audit" in each node’s configuration, and restart the nodes one by one   (docs/operations/audit.md)',
      );
}
