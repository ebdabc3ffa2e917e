// Adds the problems of serving to the node's status (core/members/node-problems.ts), and derives all health checks from
// it.
import { Gauge } from 'prom-client';
import { defaultRaftTimings } from '@lockstep/core/clocks/timings';
import { leaderTransferRetryMs } from '@lockstep/core/limits';
import { hasAbility, type NodeProblem } from '@lockstep/core/members/node-problems';
import { problemBits } from '@lockstep/core/peers/node-report';
import { isExcludedFromCluster } from '../../features/cluster/members/excluded-node.ts';
import { healthProbeIntervalMs } from '../../limits.ts';
import { probePipeline } from '../../request/probe-pipeline.ts';
import type { HealthCondition } from './health-status.ts';
import { canServeReads, type NodeContext } from '../node-context.ts';

/**
 * Election timeouts without a linearizable read after which a node ends its client connections. Covers a split vote.
 */
const outOfContactElectionTimeouts = 5;

/** Starts to find the node's problems with serving, and to report them to its peers, its log and its metrics. */
export function startHealthReporting(node: NodeContext): Disposable {
  const { consensus, pipelineMonitor, log } = node;
  consensus.problems.listHostProblems = () => findHostProblems(node);
  pipelineMonitor.probes.add(() => probePipeline(node.runtime));
  registerGauges(node);
  let logged: NodeProblem | undefined;
  let nextTransferMs = 0;
  const timer = setInterval(() => {
    if (!node.readiness.isCaughtUp || !canServeReads(node)) return;
    void pipelineMonitor.tick();
    const { problem } = pipelineMonitor;
    if (problem !== undefined && problem !== logged) log.error('node-unhealthy', { problem });
    if (problem === undefined && logged !== undefined) log.info('node-recovered', { problem: logged });
    logged = problem;
    if (problem === undefined || performance.now() < nextTransferMs) return;
    nextTransferMs = performance.now() + leaderTransferRetryMs;
    consensus.transferLeader();
  }, healthProbeIntervalMs).unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** Lists the node's problems that affect its clients, even if all nodes share them. */
export function listServingProblems({ consensus }: NodeContext): readonly NodeProblem[] {
  return consensus.problems.listOwn().filter(affectsClients);
}

function affectsClients(problem: NodeProblem): boolean {
  return !hasAbility([problem], 'serve');
}

/** Returns the condition that selects the status of `sys/health`. */
export function getHealthCondition(node: NodeContext, isStandby: boolean): HealthCondition {
  return findFailingCondition(node) ?? (isStandby ? 'standby' : 'active');
}

/** Returns whether the node passes its HTTP and gRPC health checks. */
export function isServing(node: NodeContext): boolean {
  return findFailingCondition(node) === undefined;
}

/** Returns whether clients should leave the node. They stay during an election, because their requests only wait. */
export function isDraining(node: NodeContext): boolean {
  return !isServing(node) && listServingProblems(node).some((problem) => problem !== 'catching-up');
}

function findFailingCondition(node: NodeContext): HealthCondition | undefined {
  const { consensus, sealController } = node;
  if (isExcludedFromCluster(consensus.membershipStatus())) return 'removed';
  if (consensus.quarantine() !== undefined || node.stateCorruption() !== undefined) return 'sealed';
  if (!sealController.isInitialized) return 'uninit';
  if (sealController.isSealed) return 'sealed';
  return !node.readiness.isCaughtUp || consensus.problems.hasHealthierPeer() ? 'haunhealthy' : undefined;
}

function findHostProblems(node: NodeContext): readonly NodeProblem[] {
  const problem = findRequestProblem(node);
  const problems = problem === undefined ? [] : [problem];
  for (const { status } of node.certificates)
    if (node.wallMs() > status.expiresMs) return [...problems, 'certificate-expired'];
  return problems;
}

function findRequestProblem(node: NodeContext): NodeProblem | undefined {
  const { config, consensus, readiness } = node;
  if (isExcludedFromCluster(consensus.membershipStatus())) return 'removed';
  if (node.sealController.isSealed) return undefined;
  // A probe needs a leader. Without one, an earlier result must not keep this node from becoming the leader.
  if (readiness.isCaughtUp) return node.pipelineMonitor.problem;
  const { tickMs, electionTicks } = config.raftTimings ?? defaultRaftTimings;
  const electionMsMax = outOfContactElectionTimeouts * electionTicks * tickMs;
  return readiness.unconfirmedMs > electionMsMax ? 'out-of-contact' : 'catching-up';
}

function registerGauges(node: NodeContext): void {
  const registers = [node.metrics.registry];
  const serving: Gauge = new Gauge({
    name: 'lockstep_node_serving',
    help: '1 while the node passes its health checks',
    registers,
    collect: () => serving.set(Number(isServing(node))),
  });
  const problems: Gauge<'problem'> = new Gauge({
    name: 'lockstep_node_problem',
    help: '1 while the node has the problem, even if all nodes share it',
    labelNames: ['problem'],
    registers,
    collect: () => {
      const current = listServingProblems(node);
      for (const problem of problemBits.filter(affectsClients))
        problems.set({ problem }, Number(current.includes(problem)));
    },
  });
}
