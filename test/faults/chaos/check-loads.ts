import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { findLostCertificates } from './read-back.ts';
import { openNodeClient } from '../../support/pki-cluster.ts';
import { openRetryingClients } from './retrying-clients.ts';
import type { Workloads } from './workers.ts';

export interface WorkloadCheckResult {
  readonly violations: readonly string[];
  readonly operations: number;
  /** Number of operations with an unknown outcome. */
  readonly open: number;
  readonly stored: number;
  readonly lost: number;
}

const readersPerNode = 16;

/**
 * Reads all data from every node and compares it with the acknowledged results. Call after faults and load have
 * stopped.
 */
export async function checkWorkloads(
  cluster: TestCluster,
  { registers, certificates, grants }: Workloads,
): Promise<WorkloadCheckResult> {
  const violations: string[] = [];
  for (const node of cluster.nodes) {
    const client = openNodeClient(cluster, node, 'grpc');
    const unread = await registers.readAll(client, readersPerNode);
    if (unread > 0) violations.push(`${node.name} did not answer ${unread} reads after all faults had ended`);
    client.close();
  }
  const lost = await findLostCertificates(cluster, certificates.ledger.certificates);
  violations.push(...lost.map((serial) => `lost: ${serial}`));
  const retryingClients = openRetryingClients(cluster);
  const [client] = retryingClients;
  if (client === undefined) throw new Error('expected at least one client');
  const effects = await certificates.check(client);
  for (const one of retryingClients) one.close();
  const order = registers.check();
  violations.push(...effects.violations, ...order.violations, ...grants.violations);
  return {
    violations,
    operations: order.operations,
    open: order.overlapping,
    stored: effects.stored,
    lost: lost.length,
  };
}

type Row = readonly [name: string, value: string];

export function formatWorkloadReportRows(
  { registers, certificates, grants }: Workloads,
  checked: WorkloadCheckResult,
): readonly Row[] {
  const { counts } = registers;
  const { ledger, retried } = certificates;
  return [
    ['register operations', `${checked.operations} checked, ${checked.open} of them with an unknown outcome`],
    [
      '',
      `${counts.reads} reads, ${counts.writes} writes, ${counts.checkAndSets} check-and-sets, ${counts.mismatches} mismatches`,
    ],
    ['', `${counts.repeats} writes sent twice under one key, ${counts.refused} refused`],
    ['certificates', `${ledger.certificates.size} acknowledged, ${ledger.refused} refused, ${ledger.unknown} unknown`],
    ['', `${checked.stored} stored, ${retried} of them superseded by a repeat`],
    [
      'access revocations',
      `${grants.counts.taken}, then ${grants.counts.denied} requests denied, ${grants.counts.inconclusive} unanswered`,
    ],
  ];
}
