import { readFileSync, writeFileSync } from 'node:fs';
import type { Benchmark } from '../benchmark.ts';
import { type BenchmarkArgs, UsageError } from '@lockstep/test/support/benchmark-args';
import { type ClusterComparisonOptions, runClusterComparison } from './bench-against.ts';
import {
  benchExternalCluster,
  benchLocalCluster,
  type BenchmarkOutput,
  type ScenarioOptions,
} from './bench-scenario.ts';
import { benchClusterSize } from './bench-cluster-size.ts';
import { renderHtmlReport } from './page.ts';
import { getDefaultLoad, httpOnlyScenarios, type Scenario, scenarios } from './scenarios.ts';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';

const secondsMax = 3_600;
const nodesMax = 9;
const connectionsMax = 4_096;
const perSecondMax = 1_000_000;
const diskDelayMsMax = 1_000;
const roundsMax = 100;
/** Options shared by all Vault API benchmarks. */
const commonOptions = ['seconds', 'connections', 'rate', 'transport', 'nodes', 'rounds', 'html'] as const;

const usage = `  ${scenarios.join(' | ')}
              throughput and latency: from real processes on this machine with TLS and audit on, or from any
              address that speaks Vault's API. pki-issue generates P-256 keys on the server; mixed is half reads, and has no transit;
              pki-sign-rsa* sign a CSR with an RSA CA; kv-read-large reads 40 kB; kv-list lists 1,000 keys;
              tls-connect is kv-read with a full TLS handshake for each request (HTTP only); *-single have one client;
              database-creds creates PostgreSQL users;
              spiffe-mint mints X.509-SVIDs for public keys, and spiffe-mint-csr for CSRs, in batches of ten (HTTP only);
              pod-start is 1,000 clients that each connect, log in by Kubernetes, have a CSR signed and disconnect, 500 times
              a second in total (HTTP only)
    --seconds 20      how long to measure, after warming up
    --connections 64  concurrent clients, one connection each (with grpc or client, they share one client per node)
    --rate N          an open loop: N requests a second, sent when they are due; a latency counts from then.
                      Without it the loop is closed: each client sends its next request when the last one has ended
    --transport http  http, grpc, or client: the TypeScript client over HTTP. The last two combine calls into batches.
                      In a comparison with client, OpenBao gets plain HTTP requests
    --nodes 3         number of nodes
    --kill-leader     kill the leader halfway through and report client recovery times
    --disk-delay MS   delay added to each fsync: 1 simulates a fast network disk, 10 a slow one
    --profile         report each process's CPU time by category; reduces throughput
    --address URLS    measure a running cluster, given as comma-separated node URLs. Its token is in
                      VAULT_TOKEN, and --ca-file names its CA certificate. Kubernetes logins need it on this machine
    --against-nodes N compare the leader's CPU time per request with that of a cluster of N nodes
    --rounds 3        with --against-nodes: number of rounds; the median is reported
    --html FILE       write an HTML report with plots
`;

const scenarioBench: Benchmark = {
  usage,
  options: [...commonOptions, 'against-nodes', 'disk-delay', 'address', 'ca-file'],
  flags: ['profile', 'kill-leader'],
  run: (args, report) => runScenario(args, report),
};

export const vaultApiBenchmarks: { readonly [name: string]: Benchmark } = {
  ...Object.fromEntries(scenarios.map((scenario) => [scenario, scenarioBench])),
  against: {
    usage: `  against bao alternate the same load between Lockstep and OpenBao, and report ratios. Both have TLS, an audit file, Raft storage
              and a policy. For spiffe-mint*, OpenBao runs pki-sign-no-store, and certificates are compared
    --bao FILE        OpenBao's program (default: bao)
    --warm-up 15      seconds of load on each cluster before each scenario
    --scenarios LIST  comma-separated scenarios (default: all)
    --seconds 5       how long each is measured in one round
    --rounds 3        number of rounds; medians are reported
    --connections, --rate, --transport, --nodes, --html as above
`,
    options: [...commonOptions, 'scenarios', 'bao', 'warm-up'],
    positionals: ['bao'],
    run: (args, report) => runAgainst(args, report),
  },
};

function parseLoadShape(
  args: BenchmarkArgs,
  scenario: Scenario,
): Pick<ScenarioOptions, 'connections' | 'transport' | 'perSecond'> {
  const { connections, perSecond } = getDefaultLoad(scenario);
  return {
    connections: args.count('connections', connections, connectionsMax),
    transport: args.oneOf('transport', ['http', 'grpc', 'client']),
    perSecond: args.has('rate') ? args.count('rate', 1, perSecondMax) : perSecond,
  };
}

async function runScenario(args: BenchmarkArgs, report: (line: string) => void): Promise<object> {
  args.requireAtMostOne(['against-nodes', 'profile', 'kill-leader', 'address']);
  args.requireAtMostOne(['address', 'disk-delay']);
  args.requireAtMostOne(['address', 'nodes']);
  args.requireAtMostOne(['against-nodes', 'disk-delay']);
  args.requireAtMostOne(['against-nodes', 'html']);
  const scenario = args.oneOf('name', scenarios);
  const options = { scenario, seconds: args.count('seconds', 20, secondsMax), ...parseLoadShape(args, scenario) };
  requireSupportedTransport(options.transport, [scenario]);
  if (args.has('address')) {
    if (options.transport !== 'http') throw new UsageError('--address supports only HTTP');
    return writeHtmlIfRequested(args, await benchExternalCluster(parseTarget(args), options, report));
  }
  const nodes = args.count('nodes', 3, nodesMax);
  if (args.has('against-nodes')) {
    const rounds = args.count('rounds', 3, roundsMax);
    return await benchClusterSize(
      { ...options, nodes, againstNodes: args.comparisonClusterSize(nodes, nodesMax), rounds },
      report,
    );
  }
  if (args.has('rounds')) throw new UsageError('--rounds is for --against-nodes: without it there is one measurement');
  const own = {
    nodes,
    profile: args.has('profile'),
    killLeader: args.has('kill-leader'),
    diskDelayMs: args.has('disk-delay') ? args.count('disk-delay', 1, diskDelayMsMax) : undefined,
  };
  return writeHtmlIfRequested(args, await benchLocalCluster({ ...options, ...own }, report));
}

function requireSupportedTransport(transport: ScenarioOptions['transport'], wanted: readonly Scenario[]): void {
  const httpOnly = wanted.find((scenario) => httpOnlyScenarios.includes(scenario));
  if (transport !== 'http' && httpOnly !== undefined) throw new UsageError(`${httpOnly} supports only HTTP`);
}

function parseTarget(args: BenchmarkArgs): BenchmarkTarget {
  const token = process.env['VAULT_TOKEN'];
  if (token === undefined || token === '')
    throw new UsageError('set VAULT_TOKEN to a token that can mount engines on the target');
  const addresses = args.text('address', '').split(',');
  const wrong = addresses.find((address) => !/^https?:\/\/[^/]+$/.test(address));
  if (wrong !== undefined) throw new UsageError(`--address must be like https://host:8200, not ${wrong}`);
  const ca = args.has('ca-file') ? readFileSync(args.text('ca-file', ''), 'utf8') : undefined;
  return { name: addresses.join(','), addresses, ca, token };
}

async function runAgainst(args: BenchmarkArgs, report: (line: string) => void): Promise<object> {
  const options: ClusterComparisonOptions = {
    getLoad: (scenario) => parseLoadShape(args, scenario),
    nodes: args.count('nodes', 3, nodesMax),
    seconds: args.count('seconds', 5, secondsMax),
    rounds: args.count('rounds', 3, roundsMax),
    scenarios: parseScenarios(args),
    warmUpSeconds: args.count('warm-up', 15, secondsMax),
    bao: args.text('bao', 'bao'),
  };
  // Parse the load options now, so that a usage error is reported before the clusters start.
  const { transport } = options.getLoad('mixed');
  if (transport === 'grpc') throw new UsageError('OpenBao supports only HTTP');
  return writeHtmlIfRequested(args, await runClusterComparison(options, report));
}

export function parseScenarios(args: BenchmarkArgs): readonly Scenario[] {
  if (!args.has('scenarios'))
    return scenarios.filter(
      (scenario) => !httpOnlyScenarios.includes(scenario) || args.text('transport', 'http') === 'http',
    );
  return args
    .text('scenarios', '')
    .split(',')
    .map((name) => {
      const found = scenarios.find((scenario) => scenario === name);
      if (found === undefined) throw new UsageError(`--scenarios must be of ${scenarios.join(', ')}, not ${name}`);
      return found;
    });
}

function writeHtmlIfRequested(args: BenchmarkArgs, { result, curves }: BenchmarkOutput): object {
  if (args.has('html')) writeFileSync(args.text('html', ''), renderHtmlReport(args.text('name', ''), result, curves));
  return result;
}
