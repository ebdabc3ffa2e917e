// Validates the options of `lockstep config new`. On a terminal, it asks for the missing ones.
import { isIPv4 } from 'node:net';
import type { JsonObject } from '@lockstep/client/client';
import { namePattern, nameRule } from '@lockstep/service/names';
import { createLocalError } from '../../program/failure.ts';
import { parseKeyValueOptions } from '../../program/option-values.ts';
import type { Terminal } from '../../program/terminal.ts';
import type { ClusterAnswers, TeamAnswers } from './templates.ts';

export interface TeamOptions {
  readonly members?: string;
  readonly hosts?: string;
  readonly kubernetes?: string;
  readonly github?: string;
  readonly gitlab?: string;
}

export interface ClusterOptions {
  readonly nodes?: string;
  readonly loadBalancer?: string | undefined;
  readonly seal?: string | undefined;
}

/** Returns the user's answer, or undefined if it is empty or nobody can be asked. */
export type Ask = (question: string) => Promise<string | undefined>;

const dnsName = [
  /^(?=.{1,253}$)[a-z\d][a-z\d-]*(\.[a-z\d][a-z\d-]*)*$/,
  'a DNS name in lower case, without a port',
] as const;
const repository = [/^[\w.-]+(\/[\w.-]+)+@[\w./-]+$/, 'REPOSITORY@BRANCH, such as acme/shop@main'] as const;
const rules = {
  '--host': dnsName,
  '--nodes': dnsName,
  '--load-balancer': dnsName,
  '--trust-domain': dnsName,
  '--hosts': [namePattern, nameRule],
  '--kubernetes': [namePattern, nameRule],
  '--github': repository,
  '--gitlab': repository,
  // With hyphens, the rule `sys/services/shop-*` of one team would cover the services of the team `shop-eu`.
  team: [
    /^(?!(root|default)$)[a-z][a-z\d]{0,23}$/,
    'up to 24 lower-case letters and digits, start with a letter, and not be root or default; a hyphen separates the team from the name of a service',
  ],
  // The entity of an enrolled host is `host-NAME`. As a member, that host would get the team's policy.
  user: [
    /^(?!host-)([a-z]([a-z\d._-]{0,61}[a-z\d])?|[a-z\d][a-z\d._+-]{0,63}@[a-z\d][a-z\d.-]{0,61}[a-z\d])$/,
    'a mail address in lower case, or up to 63 lower-case letters, digits and inner . _ -, and start with a letter, but not with host-',
  ],
} as const;

export function parseAnswer(kind: keyof typeof rules, value: string | undefined): string {
  if (value === undefined) throw createLocalError(`${kind} is required`, 'See --help for an example.');
  const [pattern, rule] = rules[kind];
  if (!pattern.test(value)) throw createLocalError(`${kind} "${value}" must be ${rule}`);
  return value;
}

const splitList = (text = ''): readonly string[] => [...new Set(text.match(/[^\s,]+/g))];
const parseList = (kind: keyof typeof rules, text: string | undefined): readonly string[] =>
  splitList(text).map((item) => parseAnswer(kind, item));

/** A command that has its required options asks nothing, so that it can be pasted together with other commands. */
export function createAsk({ prompt }: Terminal, isComplete: boolean): Ask {
  return async (question) => (isComplete ? undefined : (await prompt?.(`${question}: `))?.trim() || undefined);
}

export async function askForCluster(ask: Ask, options: ClusterOptions): Promise<ClusterAnswers> {
  const hosts = parseList('--nodes', options.nodes ?? (await ask('Host names of the three or five nodes')));
  if (hosts.length === 0)
    throw createLocalError('--nodes is required', 'For a cluster that is already running, pass --no-cluster.');
  const nodes = new Map(hosts.map((host) => [host.replace(/\..*/, ''), host]));
  if (nodes.size < hosts.length || hosts.some(isIPv4))
    throw createLocalError(
      '--nodes must be host names that differ before the first dot, because that part names the node',
    );
  const loadBalancer = options.loadBalancer ?? (await ask('DNS name of the load balancer (empty for none)'));
  const settings =
    options.seal ?? (await ask('Seal, such as type=awskms,kms_key_id=alias/lockstep (empty for a key file)'));
  return {
    nodes,
    loadBalancer: loadBalancer === undefined ? undefined : parseAnswer('--load-balancer', loadBalancer),
    seal: settings === undefined ? undefined : parseSeal(settings),
  };
}

function parseSeal(settings: string): JsonObject {
  const seal = parseKeyValueOptions(splitList(settings));
  if (seal['type'] === undefined) throw createLocalError('--seal must have a type, such as type=awskms');
  const secret = Object.keys(seal).find((key) =>
    /^(pin|key|(\w+_)?token|(secret|current|previous)_key|client_secret)$/.test(key),
  );
  if (secret === undefined) return seal;
  throw createLocalError(
    `--seal must not have ${secret}, because cluster.yaml is not secret`,
    'See docs/operations/seals.md.',
  );
}

export const hasPlace = ({ hosts, kubernetes, github, gitlab }: TeamOptions): boolean =>
  (hosts ?? kubernetes ?? github ?? gitlab) !== undefined;

export async function askForTeam(ask: Ask, team: string, options: TeamOptions): Promise<TeamAnswers> {
  const name = parseAnswer('team', team);
  const members = parseList('user', options.members ?? (await ask(`Login names of the members of ${name}`)));
  const groups = hasPlace(options)
    ? options.hosts
    : await ask('Host groups on which its services may run, such as web');
  const places = [
    ...parseList('--hosts', groups).map((hosts) => ({ hosts })),
    ...parseList('--kubernetes', options.kubernetes).map((namespace) => ({ kubernetes: `${namespace}/*` })),
    ...(['github', 'gitlab'] as const).flatMap((system) =>
      parseList(`--${system}`, options[system]).map((item) => {
        const [path = '', branch = ''] = item.split('@');
        return { [system]: { repository: path, branch } };
      }),
    ),
  ];
  if (places.length === 0)
    throw createLocalError(
      `the team ${name} needs a place for its services`,
      'Pass --hosts, --kubernetes, --github or --gitlab.',
    );
  return { name, members, places };
}
