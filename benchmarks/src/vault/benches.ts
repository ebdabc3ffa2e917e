import { readFileSync, writeFileSync } from 'node:fs';
import type { Bench } from '../benches.ts';
import { type Choices, UsageError } from '@lockstep/test/support/choices';
import { type AgainstOptions, benchAgainst } from './bench-against.ts';
import { benchAddress, benchOwnCluster, type Drawn, type ScenarioOptions } from './bench-scenario.ts';
import { benchWidth } from './bench-width.ts';
import { findBao } from '@lockstep/test/support/targets/find-bao';
import { pageOf } from './page.ts';
import { type Scenario, scenarios } from './scenarios.ts';
import type { Target } from '@lockstep/test/support/targets/target';

const secondsMax = 3_600;
const nodesMax = 9;
const connectionsMax = 4_096;
const perSecondMax = 1_000_000;
const diskDelayMsMax = 1_000;
const roundsMax = 100;
/** Options shared by all Vault API benchmarks. */
const shapeOptions = ['seconds', 'connections', 'rate', 'door', 'nodes', 'rounds', 'html'] as const;

const usage = `  ${scenarios.join(' | ')}
              throughput and latency: from real processes on this machine with TLS and audit on, or from any
              address that speaks Vault's API. pki-issue has the server make P-256 keys; mixed is half reads, and some of each but transit
    --seconds 20      how long to measure, after warming up
    --connections 64  concurrent clients, one connection each (gRPC clients share one per node)
    --rate N          an open loop: N requests a second, sent when they are due; a latency counts from then.
                      Without it the loop is closed: each client sends its next request when the last one has ended
    --door http       transport: http or grpc
    --nodes 3         how many nodes
    --kill-leader     kill the leader halfway through and report client recovery times
    --disk-delay MS   delay added to each fsync: 1 simulates a fast network disk, 10 a slow one
    --profile         report each process's CPU time by category; reduces throughput
    --address URLS    measure a running cluster, given as comma-separated node URLs. Its token is in
                      VAULT_TOKEN, and --ca-file names its CA certificate. Kubernetes logins need it on this machine
    --against-nodes N instead: what a request costs the leader, compared with a cluster of N nodes
    --rounds 3        with --against-nodes: number of rounds; the median is reported
    --html FILE       write an HTML report with plots
`;

const scenarioBench: Bench = {
  usage,
  options: [...shapeOptions, 'against-nodes', 'disk-delay', 'address', 'ca-file'],
  flags: ['profile', 'kill-leader'],
  run: (choices, report) => runScenario(choices, report),
};

export const vaultBenches: { readonly [name: string]: Bench } = {
  ...Object.fromEntries(scenarios.map((scenario) => [scenario, scenarioBench])),
  against: {
    usage: `  against     alternate the same load between Lockstep and another cluster, and report ratios
    bao               OpenBao, with equal settings: TLS, audit file, raft storage, a policy. --bao FILE names its program
    options           Lockstep with other options for Node: --node-options "--max-semi-space-size=64"
    --scenarios LIST  comma-separated scenarios (default: all)
    --seconds 5       how long each is measured in one round
    --rounds 3        number of rounds; medians are reported
    --connections, --rate, --door, --nodes, --html as above
`,
    options: [...shapeOptions, 'scenarios', 'bao', 'node-options'],
    words: ['bao', 'options'],
    run: (choices, report) => runAgainst(choices, report),
  },
};

function shapeOf(choices: Choices): Pick<ScenarioOptions, 'connections' | 'door' | 'perSecond'> {
  return {
    connections: choices.count('connections', 64, connectionsMax),
    door: choices.oneOf('door', ['http', 'grpc']),
    perSecond: choices.has('rate') ? choices.count('rate', 1, perSecondMax) : undefined,
  };
}

async function runScenario(choices: Choices, report: (line: string) => void): Promise<object> {
  choices.requireAtMostOne(['against-nodes', 'profile', 'kill-leader', 'address']);
  choices.requireAtMostOne(['address', 'disk-delay']);
  choices.requireAtMostOne(['address', 'nodes']);
  choices.requireAtMostOne(['against-nodes', 'disk-delay']);
  choices.requireAtMostOne(['against-nodes', 'html']);
  const scenario = choices.oneOf('name', scenarios);
  const options = { scenario, seconds: choices.count('seconds', 20, secondsMax), ...shapeOf(choices) };
  if (choices.has('address')) {
    if (options.door === 'grpc') throw new UsageError('--address supports only HTTP');
    return drawnOn(choices, await benchAddress(targetOf(choices), options, report));
  }
  const nodes = choices.count('nodes', 3, nodesMax);
  if (choices.has('against-nodes')) {
    const rounds = choices.count('rounds', 3, roundsMax);
    return await benchWidth({ ...options, nodes, againstNodes: choices.otherWidth(nodes, nodesMax), rounds }, report);
  }
  if (choices.has('rounds'))
    throw new UsageError('--rounds is for --against-nodes: without it there is one measurement');
  const own = {
    nodes,
    profile: choices.has('profile'),
    killLeader: choices.has('kill-leader'),
    diskDelayMs: choices.has('disk-delay') ? choices.count('disk-delay', 1, diskDelayMsMax) : undefined,
  };
  return drawnOn(choices, await benchOwnCluster({ ...options, ...own }, report));
}

function targetOf(choices: Choices): Target {
  const token = process.env['VAULT_TOKEN'];
  if (token === undefined || token === '')
    throw new UsageError('set VAULT_TOKEN to a token that can mount engines on the target');
  const addresses = choices.text('address', '').split(',');
  const wrong = addresses.find((address) => !/^https?:\/\/[^/]+$/.test(address));
  if (wrong !== undefined) throw new UsageError(`--address must be like https://host:8200, not ${wrong}`);
  const ca = choices.has('ca-file') ? readFileSync(choices.text('ca-file', ''), 'utf8') : undefined;
  return { name: addresses.join(','), addresses, ca, token };
}

async function runAgainst(choices: Choices, report: (line: string) => void): Promise<object> {
  const options: AgainstOptions = {
    ...shapeOf(choices),
    nodes: choices.count('nodes', 3, nodesMax),
    seconds: choices.count('seconds', 5, secondsMax),
    rounds: choices.count('rounds', 3, roundsMax),
    scenarios: scenariosOf(choices),
    other: otherOf(choices),
  };
  if ('bao' in options.other && options.door === 'grpc') throw new UsageError('OpenBao supports only HTTP');
  return drawnOn(choices, await benchAgainst(options, report));
}

function otherOf(choices: Choices): AgainstOptions['other'] {
  const whom = choices.oneOf('word', ['bao', 'options']);
  switch (whom) {
    case 'bao':
      return { bao: findBao(choices.has('bao') ? choices.text('bao', '') : undefined) };
    case 'options': {
      if (!choices.has('node-options'))
        throw new UsageError('missing option, for example --node-options "--max-semi-space-size=64"');
      return { nodeArguments: choices.text('node-options', '').split(' ') };
    }
    default:
      return whom satisfies never;
  }
}

function scenariosOf(choices: Choices): readonly Scenario[] {
  if (!choices.has('scenarios')) return scenarios;
  return choices
    .text('scenarios', '')
    .split(',')
    .map((name) => {
      const found = scenarios.find((scenario) => scenario === name);
      if (found === undefined) throw new UsageError(`--scenarios must be of ${scenarios.join(', ')}, not ${name}`);
      return found;
    });
}

function drawnOn(choices: Choices, { result, curves }: Drawn): object {
  if (choices.has('html')) writeFileSync(choices.text('html', ''), pageOf(choices.text('name', ''), result, curves));
  return result;
}
