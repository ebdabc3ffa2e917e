import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { computeKeyPin } from '@lockstep/core/peers/peer-pin';
import { listMemberIds } from '@lockstep/core/raft/membership';
import { getMemberRegion, isStandbyMember, listRegionMembers } from '@lockstep/core/regions/regions';
import type { ClusterCa } from '@lockstep/engine-system/facts.generated';
import { clusterMounts, internalMountId } from '@lockstep/storage/mounts';
import { isIssuedBy, type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { listTimeGaps, readTimeCheckpoint, sumTimeGaps } from '../../apply/cluster-time.ts';
import { listClusterCas } from '../../features/cluster/members/adopt-ca.ts';
import { isRenewalDue, issueNodeCertificate } from '../../features/cluster/members/cluster-ca.ts';
import { nodeCertificateValidityMs, renewalReadTimeoutMs } from '../../features/cluster/members/limits.ts';
import { canServeReads, type NodeContext } from '../node-context.ts';
import { createBootstrapCaReader } from '../open-members.ts';

/** Time without a leader after which a node issues certificates anyway. By then, its peers have reported a removal. */
const leaderlessRenewalDelayMs = 10_000;

export type RenewalOutcome =
  | { readonly kind: 'renewed'; readonly certificate: Buffer }
  /**
   * - `not-due`: the certificate needs no renewal.
   * - `unavailable`: this node is sealed, or cannot tell who the members are.
   * - `not-member`: no member has the certificate's key.
   * - `unknown-issuer`: the cluster has no CA that has signed the certificate.
   */
  | { readonly kind: 'not-due' | 'unavailable' | 'not-member' | 'unknown-issuer' };

/** The times at which a new certificate must be valid, in milliseconds since the Unix epoch. */
interface IssueTime {
  readonly nowMs: number;
  readonly earliestMs: number;
}

/**
 * Renews the certificate of a current member, which may be this node, even if it has expired.
 *
 * The new certificate has the old one's key, by which peers identify the member, and its names and CA. The old one must
 * therefore have a CA's signature. A writer of a member's disk could otherwise obtain a certificate for any name.
 *
 * @param addedHosts - Names to add, from this node's own configuration.
 */
export async function renewMemberCertificate(
  node: NodeContext,
  current: ParsedCertificate,
  addedHosts: readonly string[] = [],
): Promise<RenewalOutcome> {
  const authority = await findAuthority(node, current);
  if (authority === undefined) return { kind: 'unavailable' };
  const { cas, time } = authority;
  const parseCa = ({ certificate }: ClusterCa): ParsedCertificate => parseCertificate(certificate, 'the cluster CA');
  const ca = cas.find((one) => isIssuedBy(current, parseCa(one)));
  if (ca === undefined) return { kind: 'unknown-issuer' };
  const pin = computeKeyPin(current.der);
  const { members, membership } = node.consensus.status();
  const member = members.find((one) => one.pin === pin && listMemberIds(membership).includes(one.node));
  if (member === undefined) return { kind: 'not-member' };
  const isDue = isRenewalDue(current, parseCa(ca), { nowMs: time.nowMs, localMs: node.wallMs() });
  if (!isDue && addedHosts.length === 0) return { kind: 'not-due' };
  const subject = { publicKey: current.publicKey, name: member.name, hosts: [...current.names, ...addedHosts] };
  return { kind: 'renewed', certificate: issueNodeCertificate(ca, { ...subject, ...time, random: randomBytes }) };
}

/**
 * Returns the times for a certificate at the cluster time `clusterMs`. A gap or a delayed step (docs/design/time.md)
 * may be real or an error, so the certificate covers both cases. An operator needs TLS to settle which it is.
 */
export function getIssueTime({ runtime, wallMs }: NodeContext, clusterMs: number): IssueTime {
  const stableMs = clusterMs - sumTimeGaps(listTimeGaps(runtime.state(internalMountId), clusterMs));
  const nowMs = clusterMs + runtime.getRequestTime(clusterMs).clockStepMs;
  return { nowMs, earliestMs: Math.min(stableMs, wallMs()) };
}

/** Returns the CAs and the time with which this node may sign, or undefined if it may not. */
async function findAuthority(
  node: NodeContext,
  current: ParsedCertificate,
): Promise<{ readonly cas: readonly ClusterCa[]; readonly time: IssueTime } | undefined> {
  const { config, consensus, runtime, sealController, wallMs } = node;
  // The first node has the CA's key on its disk until a second node joins, and so needs no unseal.
  const bootstrapCas = [createBootstrapCaReader(config)()].filter((ca) => ca !== undefined);
  if (sealController.isSealed) {
    const isOnlyMember = listMemberIds(consensus.status().membership).length === 1;
    // Nothing confirms this node's clock, so the new certificate covers all of the old one's validity.
    const time = { nowMs: wallMs(), earliestMs: current.notBeforeMs };
    const isExtension = time.nowMs + nodeCertificateValidityMs > current.notAfterMs;
    return isOnlyMember && isExtension && bootstrapCas.length > 0 ? { cas: bootstrapCas, time } : undefined;
  }
  const clusterMs = canServeReads(node) ? await confirmMembers(node) : undefined;
  if (clusterMs === undefined || !canServeReads(node)) return undefined;
  const cas = [...listClusterCas(runtime.state(clusterMounts.system)), ...bootstrapCas];
  return { cas, time: getIssueTime(node, clusterMs) };
}

/** Returns the cluster time once this node knows of every removal, or undefined if it cannot be sure. */
async function confirmMembers(node: NodeContext): Promise<number | undefined> {
  const { readiness, runtime, wallMs } = node;
  // A standby region must stay reachable without its primary, so that an operator can promote it.
  if (readiness.unconfirmedMs > leaderlessRenewalDelayMs && isAcceptedByMajority(node))
    return Math.max(wallMs(), readTimeCheckpoint(runtime.state(internalMountId))?.atMs ?? 0);
  try {
    return await runtime.confirmRead(performance.now() + renewalReadTimeoutMs);
  } catch (error) {
    if (error instanceof LockstepError) return undefined;
    throw error;
  }
}

/** Reports whether most voters, or most members of this node's standby region, have a connection with this node. */
function isAcceptedByMajority({ consensus }: NodeContext): boolean {
  const { id, membership, reports } = consensus.status();
  const group = isStandbyMember(membership, id)
    ? listRegionMembers(membership, getMemberRegion(membership, id) ?? '').map(({ node }) => node)
    : membership.voters;
  return 2 * group.filter((node) => node === id || reports.has(node)).length > group.length;
}
