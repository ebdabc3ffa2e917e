import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { DevCluster } from '@lockstep/dev-cluster/dev-cluster';
import { startDevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { CertificateLoad, setUpPki } from './certificate-load.ts';
import { openClients } from './clients.ts';
import { type Findings, startDatabaseUsers } from './database-users.ts';
import { killLeader } from './kill-leader.ts';
import { findLostCertificates, verifySignatures } from './verify-certificates.ts';

export interface DemoOptions {
  readonly rounds: number;
  readonly isSabotaged: boolean;
}

export interface DemoResult extends Findings {
  readonly lost: number;
}

// Each phase lasts for a number of certificates, not for a time, so that a slow machine runs the same checks.
const bulkCount = 1_500;
/** Single certificates before the rate is measured. V8 keeps optimizing the nodes' code for many thousands more. */
const warmUpCount = 500;
const measuredCount = 500;
/** Maximum number of failures of one kind to print. */
const failuresMax = 5;
const sabotageUrl = new URL('../../test/faults/chaos/ack-before-quorum.mjs', import.meta.url).href;

/** Starts three nodes and PostgreSQL, runs the demo, and stops them. */
export async function runDemo(options: DemoOptions, report: (line: string) => void): Promise<DemoResult> {
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-demo-'));
  // Retry, because the nodes are still writing if the demo is interrupted.
  process.once('exit', () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 }));
  const [cluster, postgresql] = await Promise.all([
    DevCluster.start(
      { directory, nodes: 3, basePort: 28_200, plainHttp: false },
      { report, nodeArguments: options.isSabotaged ? ['--import', sabotageUrl] : [] },
    ),
    startDevPostgresql(28_400),
  ]);
  try {
    if ('missing' in postgresql) report(`continuing without PostgreSQL: ${postgresql.missing}`);
    const [admin] = openClients(cluster, cluster.nodes);
    const caCertificate = await setUpPki(admin);
    const users = 'port' in postgresql ? await startDatabaseUsers(cluster, admin, postgresql) : undefined;
    const load = new CertificateLoad(cluster);
    const rows = await runLoad(cluster, load, options.rounds, report);
    await Promise.all([load.stop(), users?.stop()]);
    const { certificates } = load;
    report(`reading ${certificates.size} certificates from each node, and verifying their signatures`);
    const [lost, signatures, database] = await Promise.all([
      findLostCertificates(cluster, certificates),
      verifySignatures(caCertificate, [...certificates.values()]),
      users?.check(),
    ]);
    report('finished');
    return {
      lost: lost.length,
      failures: [lost, signatures.failures, database?.failures ?? []].flatMap((list) => list.slice(0, failuresMax)),
      rows: [
        ['certificates issued', `${certificates.size}, verified with ${signatures.verifier}`],
        ...rows,
        ['errors that a service saw', String(load.errorCount)],
        ...(database?.rows ?? [['PostgreSQL users', 'none: it could not be started here']]),
        ['certificates lost', String(lost.length)],
      ],
    };
  } finally {
    await cluster.stop();
    if ('port' in postgresql) await postgresql.stop();
  }
}

/** Measures the rate, and then kills the leader once in each round. */
async function runLoad(
  cluster: DevCluster,
  load: CertificateLoad,
  rounds: number,
  report: (line: string) => void,
): Promise<Findings['rows']> {
  report(`issuing ${bulkCount} certificates in bulk`);
  await load.issueInBulk(bulkCount);
  report(`issuing ${warmUpCount + measuredCount} single certificates`);
  load.start();
  await load.measure(warmUpCount);
  const { perSecond } = await load.measure(measuredCount);
  const firstLeader = (await cluster.waitForLeader()).name;
  const kills = [];
  for (let round = 0; round < rounds; round++) kills.push(await killLeader(cluster, load, report));
  const longestGapMs = Math.max(...kills.map((kill) => kill.longestGapMs));
  return [
    [
      'rate during warm-up',
      `${Math.round(perSecond)} a second; nodes and clients share ${availableParallelism()} CPUs`,
    ],
    ['leader before and after', `${firstLeader} → ${kills.at(-1)?.leader}${rounds > 1 ? `, ${rounds} kills` : ''}`],
    ['longest wait for a new leader', `${(longestGapMs / 1_000).toFixed(1)} s`],
  ];
}
