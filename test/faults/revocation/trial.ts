import type { Client } from '@lockstep/client/client';
import type { DevNode } from '@lockstep/dev-cluster/dev-cluster';
import type { ProxiedCluster } from '../chaos/proxied-cluster.ts';
import { makeGrant } from '../grants/grant.ts';
import type { Answer, Use } from '../grants/use.ts';
import type { Asker } from './askers.ts';
import { type Hindered, hinder, type Hindrance } from './hindrance.ts';

export interface TrialPlan {
  readonly name: string;
  readonly change: string;
  readonly hindrance: Hindrance;
  readonly hindered: DevNode;
  /** Healthy node through which access is revoked. */
  readonly through: DevNode;
  /** How long the fault continues after the revocation is acknowledged. */
  readonly releaseAfterMs: number;
}

export interface TrialParts {
  readonly to: ProxiedCluster;
  readonly askers: readonly Asker[];
  /** Root client for each node, by node name. */
  readonly clients: ReadonlyMap<string, Client>;
  /**
   * A probe that stays authorized. It starts a read before the revocation, which later probes must not be batched with.
   */
  readonly decoy: Use;
}

/** Result of a probe, with its node, transport and timing. */
export interface Asked {
  readonly answer: Answer;
  readonly where: string;
}

/** Number of probe rounds sent to the healthy nodes. */
const rounds = 3;

/**
 * Runs one trial: confirms access on every node and transport, revokes it through one node, and probes every node once
 * the revocation is acknowledged. A paused node also gets probes that are sent before the revocation but read after it.
 */
export async function runTrial(parts: TrialParts, plan: TrialPlan): Promise<readonly Asked[]> {
  const client = parts.clients.get(plan.through.name);
  if (client === undefined) throw new Error(`no client for ${plan.through.name}`);
  const grant = await makeGrant(client, plan.change, plan.name);
  for (const asker of parts.askers) await mustServe(asker, grant.use);
  const hindered = await hinder(parts.to, plan.hindrance, plan.hindered);
  const others = parts.askers.filter(({ node }) => node !== hindered?.node);
  const its = parts.askers.filter(({ node }) => node === hindered?.node);
  try {
    const decoys = its.map((asker) => asker.ask(parts.decoy));
    const early = plan.hindrance.startsWith('paused') ? its.map((asker) => put(asker, grant.use, 'queued before the revocation')) : [];
    await hindered?.requestsAreIn();
    await grant.take(client);
    const late = its.map((asker) => put(asker, grant.use, 'during the fault'));
    const asked = await askOthers(others, grant.use, 'immediately');
    if (hindered !== undefined) await releaseAfter(hindered, plan.releaseAfterMs);
    asked.push(...(await Promise.all([...early, ...late])));
    await Promise.all(decoys);
    asked.push(...(await Promise.all(its.map((asker) => put(asker, grant.use, 'after the fault')))));
    return asked;
  } finally {
    hindered?.release();
  }
}

async function askOthers(askers: readonly Asker[], use: Use, when: string): Promise<Asked[]> {
  const asked: Asked[] = [];
  for (let round = 0; round < rounds; round++)
    asked.push(...(await Promise.all(askers.map((asker) => put(asker, use, when)))));
  return asked;
}

async function put(asker: Asker, use: Use, when: string): Promise<Asked> {
  return { answer: await asker.ask(use), where: `${asker.node.name}, ${asker.door}, ${when}` };
}

/**
 * Waits until a node accepts a new grant. Retries while there is no leader, but throws on a denial, since the grant was
 * acknowledged.
 */
async function mustServe(asker: Asker, use: Use): Promise<void> {
  const deadline = performance.now() + serveWithinMs;
  for (;;) {
    const answer = await asker.ask(use);
    if (answer === 'served') return;
    if (answer === 'denied' || performance.now() > deadline)
      throw new Error(`${use.path} was acknowledged, and is ${answer} by ${asker.node.name} (${asker.door})`);
    await pause(20);
  }
}

const serveWithinMs = 30_000;

async function releaseAfter(hindered: Hindered, ms: number): Promise<void> {
  await pause(ms);
  hindered.release();
}

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
