import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { exampleLanguages } from '../../support/grpc-examples.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { openFailoverClient, transports } from '../../support/pki-cluster.ts';
import { pause, pollUntil, waitUntil } from '../../support/wait.ts';
import { startBalancer } from './balancer.ts';
import {
  type ClientContext,
  type ClientKind,
  defineAgent,
  defineCli,
  defineExample,
  defineLibraryClient,
  defineRun,
  findWrongWrites,
  listRoute,
  type Route,
} from './clients.ts';
import type { Fault } from './faults.ts';
import { isServing, sampleHealth } from './health-checks.ts';
import { measureRecoveryMs, type Sampler } from './samples.ts';
import { clusterName, ports, Site } from './site.ts';

export interface MatrixCase {
  readonly fault: Fault;
  readonly role: 'leader' | 'follower';
}

interface Subject extends Sampler {
  readonly name: string;
  readonly limitMs: number;
}

interface RunningClient extends Sampler {
  readonly id: string;
  readonly kind: ClientKind;
}

interface CaseResult {
  readonly recoveryMs: ReadonlyMap<string, number>;
  readonly failures: readonly string[];
}

const clientLimitMs = 15_000;
const healthLimitMs = 10_000;
/** The least duration of a fault. A client that returns to the node after its limit then fails. */
const observationMs = 20_000;
/** The agent reacts to an event within two seconds. */
const deliveryMs = 4_000;

/**
 * Injects each fault into the node on the first host, while all clients use that node.
 * Prints a table, and returns the failures.
 */
export async function runMatrix(
  cases: readonly MatrixCase[],
  names: RegExp,
  report: (line: string) => void,
): Promise<readonly string[]> {
  await using site = await Site.start();
  const admin = openFailoverClient(site.cluster, [site.getNode(1), site.getNode(2)], 'http', { learnMembers: false });
  const results: CaseResult[] = [];
  for (const { fault, role } of cases) {
    const context = { site, admin, intervalMs: 700, writes: new Map() };
    const result = await runCase(context, { fault, role }, names, report);
    const [name, ms = 0] = [...result.recoveryMs].toSorted((a, b) => b[1] - a[1])[0] ?? [];
    report(`${context.writes.size} writes checked; slowest: ${name}, ${formatSeconds(ms)}`);
    results.push({ ...result, failures: result.failures.map((failure) => `${fault.name} ${role}: ${failure}`) });
    await fault.heal(site.getNode(0), site);
  }
  admin.close();
  printTable(cases, results);
  const exited = site.cluster.nodes.filter(({ exits }) => exits.length > 0);
  return [...results.flatMap(({ failures }) => failures), ...exited.map(({ name }) => `${name} exited`)];
}

async function runCase(
  context: ClientContext,
  { fault, role }: MatrixCase,
  names: RegExp,
  report: (line: string) => void,
): Promise<CaseResult> {
  const { site } = context;
  const node = site.getNode(0);
  for (const transport of transports) await node.until('its health', () => isServing(node, transport));
  const leader = role === 'leader' ? node : site.getNode(1);
  await site.moveLeadership(leader);
  await using passthrough = await startBalancer('passthrough');
  await using termination = await startBalancer('termination');
  const kinds = listClients([passthrough, termination]).filter(({ name }) => names.test(name));
  const clients = await startClients(context, kinds, leader);
  const subjects: Subject[] = clients.map((client) => ({ ...client, name: client.kind.name, limitMs: clientLimitMs }));
  for (const balancer of [passthrough, termination]) await balancer.useAllNodes();

  await fault.inject(node, site);
  const faultMs = performance.now();
  report(`${fault.name} ${role}, with ${subjects.length} clients on the node`);
  for (const transport of transports)
    subjects.push({
      ...sampleHealth(node, transport, fault.isSilent === true),
      name: `${transport} health`,
      limitMs: healthLimitMs,
    });
  const measure = ({ samples }: Subject): number => measureRecoveryMs(samples, faultMs);
  await pause(observationMs);
  await pollUntil(clientLimitMs, () => subjects.every((subject) => measure(subject) < Infinity), 200);
  await Promise.all(subjects.map(({ stop }) => stop()));

  const failures = [...(await findWrongWrites(context))];
  for (const subject of subjects.filter((one) => measure(one) > one.limitMs)) {
    const last = subject.samples.findLast(({ error }) => error !== undefined)?.error;
    failures.push(`${subject.name}: ${formatSeconds(measure(subject))}; last error: ${last}`);
  }
  for (const other of [site.getNode(1), site.getNode(2)])
    if (!(await isServing(other, 'http'))) failures.push(`${other.name} does not serve either`);
  return { recoveryMs: new Map(subjects.map((subject) => [subject.name, measure(subject)])), failures };
}

function listClients(balancers: readonly Route[]): readonly ClientKind[] {
  const addresses = [{ http: `${clusterName}:${ports.http}`, grpc: `${clusterName}:${ports.grpc}` }];
  // Learned members would hide a client that uses only one address of the name.
  const dns = { name: 'dns', addresses, learnMembers: false };
  const loads = ['read', 'keyed', 'unkeyed'] as const;
  return [
    ...transports.flatMap((transport) =>
      [listRoute, dns, ...balancers].flatMap((route) =>
        loads.map((load) => defineLibraryClient(transport, route, load)),
      ),
    ),
    ...[listRoute, dns].map((route) => defineAgent(route, deliveryMs)),
    defineRun(listRoute, deliveryMs),
    defineCli(listRoute, 'put'),
    defineCli(dns, 'get'),
    ...exampleLanguages.flatMap((language) => [dns, ...balancers].map((route) => defineExample(language, route))),
  ];
}

/** Starts the clients, and returns once the audit log of the first host shows that all of them still use its node. */
async function startClients(
  context: ClientContext,
  kinds: readonly ClientKind[],
  leader: TestNode,
): Promise<readonly RunningClient[]> {
  const { site } = context;
  let clients = await Promise.all(kinds.map((kind) => startOnNode(context, kind)));
  return await waitUntil(async () => {
    // On a busy machine, an election can move the leadership and some clients.
    await site.moveLeadership(leader);
    const readAudited = site.watchAuditLog(site.getNode(0));
    let absent = clients;
    const haveAllSent = (): boolean => {
      const audited = readAudited();
      absent = absent.filter(({ id }) => !audited.includes(id));
      return absent.length === 0;
    };
    if (await pollUntil(6_000, haveAllSent, 200)) return clients;
    const restart = (client: RunningClient) => client.stop().then(() => startOnNode(context, client.kind));
    clients = await Promise.all(clients.map(async (one) => (absent.includes(one) ? await restart(one) : one)));
    return false;
  }, 'all clients to use the node');
}

/**
 * Starts a client, and waits for its first success. The agent selects a random node, so it restarts until it subscribes
 * on the first host.
 */
async function startOnNode(context: ClientContext, kind: ClientKind): Promise<RunningClient> {
  for (let attempt = 0; attempt < 50; attempt++) {
    const readAudited = context.site.watchAuditLog(context.site.getNode(0));
    const id = `${kind.name.replaceAll(' ', '-')}-${randomUUID().slice(0, 8)}`;
    const client = await kind.start(context, id);
    await waitUntil(() => client.samples.some(({ error }) => error === undefined)).catch(() =>
      assert.fail(`${kind.name} fails without a fault: ${client.samples.at(-1)?.error}`),
    );
    const isSubscription = (line: string): boolean => line.includes(id) && line.includes('sys/events/subscribe');
    if (!kind.name.startsWith('agent') || readAudited().split('\n').some(isSubscription))
      return { ...client, id, kind };
    await client.stop();
  }
  return assert.fail(`${kind.name} never selected the node`);
}

function printTable(cases: readonly MatrixCase[], results: readonly CaseResult[]): void {
  const print = (label: string, cells: readonly string[]): void =>
    console.log(
      label.padEnd(25),
      ...cells.map((cell, at) => cell.padStart(Math.max(8, cases[at]?.fault.name.length ?? 0))),
    );
  print(
    'seconds to recover',
    cases.map(({ fault }) => fault.name),
  );
  print(
    '',
    cases.map(({ role }) => role),
  );
  for (const name of results[0]?.recoveryMs.keys() ?? [])
    print(
      name,
      results.map(({ recoveryMs }) => formatSeconds(recoveryMs.get(name) ?? Infinity)),
    );
}

function formatSeconds(ms: number): string {
  return ms === Infinity ? 'never' : (ms / 1_000).toFixed(1);
}
