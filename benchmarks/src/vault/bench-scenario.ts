import { createAuthority } from '@lockstep/dev-cluster/node-certificates';
import type { LoadResult } from '../load.ts';
import { machineReport } from '@lockstep/test/support/machine';
import { measureLoad } from '../measured-load.ts';
import { recorderArguments } from '../profile/take-profiles.ts';
import { temporaryFolder } from '@lockstep/test/support/temporary-folder';
import { Administrator } from '@lockstep/test/support/targets/administrator';
import { Clients, type Shape } from './clients.ts';
import { type Curve, curveOf } from './page.ts';
import { startReviewServer } from './review-server.ts';
import { basePorts, type RunningTarget } from '@lockstep/test/support/targets/running-target';
import { type Requests, type Scenario, setUp, takeDown } from './scenarios.ts';
import { ServedAgain } from './served-again.ts';
import { startLockstep } from '@lockstep/test/support/targets/start-lockstep';
import { summaryOf } from './summary.ts';
import type { Target } from '@lockstep/test/support/targets/target';

/** Warm-up before measuring. V8 optimizes hot functions in the background during the first 15,000 requests. */
export const warmUpMs = 10_000;

export interface ScenarioOptions extends Shape {
  readonly scenario: Scenario;
  readonly seconds: number;
}

export interface OwnClusterOptions extends ScenarioOptions {
  readonly nodes: number;
  /** Whether to profile each process and report CPU time by category. Reduces throughput slightly. */
  readonly profile: boolean;
  readonly killLeader: boolean;
  readonly diskDelayMs: number | undefined;
}

type Report = (line: string) => void;

/** A benchmark's JSON result and the series for its HTML report. */
export interface Drawn {
  readonly result: object;
  readonly curves: readonly Curve[];
}

/** Starts a local Lockstep cluster with TLS and auditing, and measures a scenario on it. */
export async function benchOwnCluster(options: OwnClusterOptions, report: Report): Promise<Drawn> {
  const { nodes, profile, killLeader, diskDelayMs, ...load } = options;
  const folder = temporaryFolder('lockstep-bench-');
  const nodeArguments = profile ? recorderArguments(folder.path) : [];
  const choice = { directory: `${folder.path}/lockstep`, nodes, basePort: basePorts.first, nodeArguments, diskDelayMs };
  const target = await startLockstep(choice, report);
  try {
    return await withRequests(target, async (requestsOf) => {
      const clients = new Clients(target, requestsOf(load.scenario), load);
      try {
        await warmUp(clients, report);
        report(`measuring for ${load.seconds} s`);
        const measured = killLeader
          ? await loadWithKill(clients, target, { ...load, report })
          : await measureLoad(target.cluster, () => clients.run(load.seconds * 1000), {
              profileInto: profile ? folder.path : undefined,
            });
        const leader = (await target.cluster.leader())?.name ?? 'none';
        const about = { nodes, ...(profile ? { profiled: true } : {}), disk_delay_ms: diskDelayMs, leader };
        return drawn(load, measured.result, { ...about, ...measured.costs, failures: clients.refusals });
      } finally {
        clients.close();
      }
    });
  } finally {
    await target.stop();
    folder.remove();
  }
}

/** Measures a scenario on a running Vault-compatible cluster, then removes the mounts and the policy it created. */
export async function benchAddress(target: Target, options: ScenarioOptions, report: Report): Promise<Drawn> {
  const admin = await Administrator.open(target);
  await takeDown(admin);
  try {
    return await withRequests(target, async (requestsOf) => {
      const clients = new Clients(target, requestsOf(options.scenario), options);
      try {
        await warmUp(clients, report);
        report(`measuring for ${options.seconds} s`);
        const result = await clients.run(options.seconds * 1000);
        return drawn(options, result, { addresses: target.addresses, failures: clients.refusals });
      } finally {
        clients.close();
      }
    });
  } finally {
    admin.close();
    await takenDown(target);
  }
}

/** Sets up the scenarios and runs `use` while a fake Kubernetes API server is available. */
export async function withRequests<T>(
  target: Target,
  use: (requestsOf: (scenario: Scenario) => Requests) => Promise<T>,
): Promise<T> {
  const reviews = await startReviewServer(await createAuthority({ nowMs: Date.now() }), Date.now());
  const admin = await Administrator.open(target);
  try {
    return await use(await setUp(admin, reviews));
  } finally {
    admin.close();
    reviews.close();
  }
}

async function warmUp(clients: Clients, report: Report): Promise<void> {
  report(`warming up for ${warmUpMs / 1000} s`);
  await clients.run(warmUpMs);
}

async function loadWithKill(
  clients: Clients,
  target: RunningTarget,
  { connections, seconds, report }: ScenarioOptions & { readonly report: Report },
): Promise<{ readonly result: LoadResult; readonly costs: { readonly [name: string]: object } }> {
  const servedAgain = new ServedAgain(connections);
  const startedMs = performance.now();
  const killing = new Promise<void>((resolve, reject) => {
    setTimeout(
      () => {
        target.killLeader().then((leader) => {
          servedAgain.killed(leader, performance.now());
          report(`killed ${leader}, the leader`);
          resolve();
        }, reject);
      },
      (seconds * 1000) / 2,
    );
  });
  const [result] = await Promise.all([clients.run(seconds * 1000, servedAgain.observe), killing]);
  return { result, costs: { killed: servedAgain.toJson(startedMs) ?? {} } };
}

async function takenDown(target: Target): Promise<void> {
  const admin = await Administrator.open(target);
  await takeDown(admin).finally(() => admin.close());
}

function drawn({ scenario, ...options }: ScenarioOptions, result: LoadResult, more: object): Drawn {
  return {
    result: { bench: scenario, ...options, machine: machineReport(), ...summaryOf(result), ...more },
    curves: [curveOf(scenario, [result])],
  };
}
