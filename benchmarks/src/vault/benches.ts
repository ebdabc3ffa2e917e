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
/** What a shape is made of, for every benchmark here. */
const shapeOptions = ['seconds', 'connections', 'rate', 'door', 'nodes', 'rounds', 'html'] as const;

const usage = `  ${scenarios.join(' | ')}
              requests a second, and how long they take: from real processes on this machine with TLS and audit on, or from any
              address that speaks Vault's API. pki-issue has the server make P-256 keys; mixed is half reads, and some of each but transit
    --seconds 20      how long to measure, after warming up
    --connections 64  clients at once, each with a connection of its own (over gRPC they share one to each node)
    --rate N          an open loop: N requests a second, sent when they are due; a latency counts from then.
                      Without it the loop is closed: each client sends its next request when the last one has ended
    --door http       which door to ask: http or grpc
    --nodes 3         how many nodes
    --kill-leader     in the middle, and tell how soon each client is served again
    --disk-delay MS   each sync of a disk takes so much longer: 1 is a fast disk over a network, 10 a slow one
    --profile         sample what each process does, and add its time up by part; costs some speed
    --address URLS    instead of an own cluster: one that runs already, its nodes with commas between them. Its token is in
                      VAULT_TOKEN, and --ca-file says who signed its certificates. Kubernetes logins need it on this machine
    --against-nodes N instead: what a request costs the leader, compared with a cluster of N nodes
    --rounds 3        with --against-nodes: how often to measure both; the median is told
    --html FILE       write a page with plots there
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
    usage: `  against     the same load on Lockstep and on another cluster in turns, and the ratios of what they do
    bao               OpenBao, with equal settings: TLS, audit file, raft storage, a policy. --bao FILE names its program
    options           Lockstep with other options for Node: --node-options "--max-semi-space-size=64"
    --scenarios LIST  which, with commas between them (default: all)
    --seconds 5       how long each is measured in one round
    --rounds 3        how often; medians are told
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
    if (options.door === 'grpc') throw new UsageError('--address is asked over HTTP');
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
    throw new UsageError('VAULT_TOKEN must hold a token that may mount engines there');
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
  if ('bao' in options.other && options.door === 'grpc') throw new UsageError('OpenBao is asked over HTTP');
  return drawnOn(choices, await benchAgainst(options, report));
}

function otherOf(choices: Choices): AgainstOptions['other'] {
  const whom = choices.oneOf('word', ['bao', 'options']);
  switch (whom) {
    case 'bao':
      return { bao: findBao(choices.has('bao') ? choices.text('bao', '') : undefined) };
    case 'options': {
      if (!choices.has('node-options'))
        throw new UsageError('say which options: --node-options "--max-semi-space-size=64"');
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
