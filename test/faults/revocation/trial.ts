import type { Client } from '@lockstep/client/client';
import type { TestNode } from '../../support/cluster/test-node.ts';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import { pause, waitUntil } from '../../support/wait.ts';
import { grantRevocableAccess } from '../grants/grant.ts';
import type { AccessProbeResult, AccessProbe } from '../grants/access-probe.ts';
import type { ProbeClient } from './probe-clients.ts';
import { type FaultedNode, injectRevocationTestFault, type RevocationTestFault } from './trial-fault.ts';

export interface RevocationTestPlan {
  readonly name: string;
  readonly change: string;
  readonly fault: RevocationTestFault;
  readonly faultedNode: TestNode;
  /** Healthy node through which access is revoked. */
  readonly revokingNode: TestNode;
  /** How long the fault continues after the revocation is acknowledged. */
  readonly releaseAfterMs: number;
}

export interface RevocationTestClusterAndClients {
  readonly cluster: TestCluster;
  readonly probeClients: readonly ProbeClient[];
  /** Root client for each node, by node name. */
  readonly clients: ReadonlyMap<string, Client>;
  /**
   * A read with a valid token, sent just before the revocation. It makes the node fetch a Raft read index. Requests
   * that arrive after the revocation must not reuse that stale index.
   */
  readonly decoy: AccessProbe;
}

/** Result of one request that tested the revoked access, with its node, transport and timing. */
export interface ProbeRecord {
  readonly result: AccessProbeResult;
  readonly where: string;
}

/** Number of times that the revoked access is tested on each healthy node. */
const rounds = 3;

/**
 * Runs one revocation test. Grants access, revokes it through one node, then tries to use it on every node. If a node
 * is paused, also queues requests for that node before the revocation.
 */
export async function runRevocationTest(
  context: RevocationTestClusterAndClients,
  plan: RevocationTestPlan,
): Promise<readonly ProbeRecord[]> {
  const client = context.clients.get(plan.revokingNode.name);
  if (client === undefined) throw new Error(`no client for ${plan.revokingNode.name}`);
  const grant = await grantRevocableAccess(client, plan.change, plan.name);
  for (const probeClient of context.probeClients) await waitUntilServed(probeClient, grant.probe);
  const faulted = await injectRevocationTestFault(context.cluster, plan.fault, plan.faultedNode);
  const others = context.probeClients.filter(({ node }) => node !== faulted?.node);
  const faultedClients = context.probeClients.filter(({ node }) => node === faulted?.node);
  try {
    const decoys = faultedClients.map((probeClient) => probeClient.send(context.decoy));
    const early = plan.fault.startsWith('paused')
      ? faultedClients.map((probeClient) => recordProbe(probeClient, grant.probe, 'queued before the revocation'))
      : [];
    await faulted?.waitForQueuedRequests();
    await grant.revoke(client);
    const late = faultedClients.map((probeClient) => recordProbe(probeClient, grant.probe, 'during the fault'));
    const records = await probeRepeatedly(others, grant.probe, 'immediately');
    if (faulted !== undefined) await releaseAfter(faulted, plan.releaseAfterMs);
    records.push(...(await Promise.all([...early, ...late])));
    await Promise.all(decoys);
    records.push(
      ...(await Promise.all(
        faultedClients.map((probeClient) => recordProbe(probeClient, grant.probe, 'after the fault')),
      )),
    );
    return records;
  } finally {
    faulted?.release();
  }
}

async function probeRepeatedly(
  probeClients: readonly ProbeClient[],
  probe: AccessProbe,
  when: string,
): Promise<ProbeRecord[]> {
  const records: ProbeRecord[] = [];
  for (let round = 0; round < rounds; round++)
    records.push(...(await Promise.all(probeClients.map((probeClient) => recordProbe(probeClient, probe, when)))));
  return records;
}

async function recordProbe(probeClient: ProbeClient, probe: AccessProbe, when: string): Promise<ProbeRecord> {
  return {
    result: await probeClient.send(probe),
    where: `${probeClient.node.name}, ${probeClient.transport}, ${when}`,
  };
}

/**
 * Waits until a node honors newly granted access. Retries while there is no leader, but throws on a denial, because the
 * cluster has already acknowledged the grant.
 */
async function waitUntilServed(probeClient: ProbeClient, probe: AccessProbe): Promise<void> {
  const subject = `${probe.path} on ${probeClient.node.name} (${probeClient.transport})`;
  await waitUntil(async () => {
    const response = await probeClient.send(probe);
    if (response === 'denied') throw new Error(`${subject} was acknowledged, and is denied`);
    return response === 'served';
  }, subject);
}

async function releaseAfter(faulted: FaultedNode, ms: number): Promise<void> {
  await pause(ms);
  faulted.release();
}
