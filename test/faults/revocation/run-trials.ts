import type { TestNode } from '../../support/cluster/test-node.ts';
import { TestCluster } from '../../support/cluster/test-cluster.ts';
import { revocationMethods, grantRevocableAccess, setUpRevocationFixtures } from '../grants/grant.ts';
import type { AccessProbe } from '../grants/access-probe.ts';
import { openNodeClient } from '../../support/pki-cluster.ts';
import { createSeededRandom } from '../../support/random.ts';
import { pickRandom } from '../../support/wait.ts';
import { openProbeClients } from './probe-clients.ts';
import { type RevocationTestFault, revocationTestFaults } from './trial-fault.ts';
import { runRevocationTest, type RevocationTestClusterAndClients, type RevocationTestPlan } from './trial.ts';

export interface RevocationTestRunOptions {
  readonly trials: number;
  readonly seed: number;
  /** Whether to inject a deliberate bug that serves reads without contacting the leader. */
  readonly sabotage?: boolean;
}

export interface RevocationTestCounts {
  trials: number;
  asked: number;
  denied: number;
  /** Number of access checks that failed for an unrelated reason: no leader, or a timeout. */
  inconclusive: number;
  served: number;
}

export interface RevocationTestRunResult {
  readonly tallies: ReadonlyMap<RevocationTestFault, RevocationTestCounts>;
  /** One message for each request that succeeded although its access had been revoked. */
  readonly violations: readonly string[];
  /** Number of trials with at least one violation. */
  readonly failedTrials: number;
}

/** Inject a fault into the leader only once per this many trials, because each such fault causes an election. */
const leaderEvery = 20;
/** Maximum delay between the revocation and the end of the fault. */
const releaseMsMax = 40;

/** Repeatedly revokes access through one node and checks that the other nodes deny it. */
export async function runRevocationTests(
  options: RevocationTestRunOptions,
  report: (line: string) => void,
): Promise<RevocationTestRunResult> {
  const random = createSeededRandom(options.seed);
  const sabotage = ['--import', new URL('./sabotage.mjs', import.meta.url).href];
  const nodeArguments = options.sabotage === true ? sabotage : [];
  await using cluster = await TestCluster.start({
    nodes: 3,
    hasTls: true,
    hasKv: true,
    nodeArguments,
    proxies: { random },
  });
  return await runTrials(cluster, { options, random, report });
}

interface Run {
  readonly options: RevocationTestRunOptions;
  readonly random: () => number;
  readonly report: (line: string) => void;
}

async function runTrials(cluster: TestCluster, { options, random, report }: Run): Promise<RevocationTestRunResult> {
  const probeClients = openProbeClients(cluster);
  const clients = new Map(cluster.nodes.map((node) => [node.name, openNodeClient(cluster, node, 'grpc')]));
  const tallies = new Map<RevocationTestFault, RevocationTestCounts>(
    revocationTestFaults.map((one) => [one, emptyTally()]),
  );
  const violations: string[] = [];
  const failed = new Set<number>();
  try {
    const parts: RevocationTestClusterAndClients = { cluster, probeClients, clients, decoy: await prepare(cluster) };
    for (let trial = 0; trial < options.trials; trial++) {
      const plan = planTrial(cluster, { trial, leader: await cluster.waitForLeader(), random });
      const tally = tallies.get(plan.fault) ?? emptyTally();
      tally.trials++;
      for (const { result: response, where } of await runRevocationTest(parts, plan)) {
        tally.asked++;
        tally[response]++;
        if (response !== 'served') continue;
        failed.add(trial);
        violations.push(`trial ${trial + 1}: ${plan.change}, ${plan.fault}: ${where}`);
      }
      if ((trial + 1) % reportEvery === 0)
        report(`${trial + 1} of ${options.trials} trials, ${failed.size} got through`);
    }
    return { tallies, violations, failedTrials: failed.size };
  } finally {
    for (const probeClient of probeClients) probeClient.close();
    for (const client of clients.values()) client.close();
  }
}

const reportEvery = 50;

/** Sets up the cluster and returns a read request whose token is never revoked. */
async function prepare(cluster: TestCluster): Promise<AccessProbe> {
  const client = openNodeClient(cluster, await cluster.waitForLeader(), 'grpc');
  try {
    await setUpRevocationFixtures(client);
    return (await grantRevocableAccess(client, 'token revoked', 'decoy')).probe;
  } finally {
    client.close();
  }
}

/**
 * Plans one revocation test. Cycles through the revocation methods and faults, and picks nodes and timing at random.
 */
function planTrial(
  cluster: TestCluster,
  { trial, leader, random }: { readonly trial: number; readonly leader: TestNode; readonly random: () => number },
): RevocationTestPlan {
  const followers = cluster.nodes.filter((node) => node !== leader);
  const fault = selectFault(trial);
  const follower = pickRandom(followers, random);
  const faultedNode = fault.endsWith('leader') ? leader : follower;
  const others = cluster.nodes.filter((node) => node !== faultedNode);
  return {
    name: `trial-${trial}`,
    change: revocationMethods[trial % revocationMethods.length] ?? 'token revoked',
    fault,
    faultedNode,
    revokingNode: pickRandom(others, random),
    releaseAfterMs: random() * releaseMsMax,
  };
}

function selectFault(trial: number): RevocationTestFault {
  const round = Math.floor(trial / leaderEvery);
  if (trial % leaderEvery === leaderEvery - 1) return round % 2 === 0 ? 'paused leader' : 'lagging leader';
  const simple = ['paused', 'lagging', 'none'] as const;
  return simple[trial % simple.length] ?? 'none';
}

function emptyTally(): RevocationTestCounts {
  return { trials: 0, asked: 0, denied: 0, inconclusive: 0, served: 0 };
}
