// The cluster adopts another CA. A restore keeps that CA, and retains the snapshot's. A member renews its
// certificate, even while it is sealed, and a removed node does not.
import { randomBytes, X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readClusterCa } from '@lockstep/engine-system/cluster-state';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { generateClusterCa, issueNodeCertificate } from '@lockstep/server/features/cluster/members/cluster-ca';
import { renewMemberCertificate } from '@lockstep/server/node/tls/certificate-issuer';
import { clusterMounts } from '@lockstep/storage/mounts';
import { type ParsedCertificate, parseCertificate } from '@lockstep/x509/parse-certificate';
import { encodePem } from '@lockstep/contract/pem';
import { getContext, type Machine } from '../cluster.ts';
import { restoreSnapshot, snapshotPath } from '../faults/rollbacks.ts';
import { removeMember, retry, waitUntilJoined } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot, RequestFailure, type World } from '../world.ts';

const path = 'sys/cluster/adopt-ca';
const dayMs = 86_400_000;

export const workload: Workload = {
  setUp: async (world) => {
    const { cluster } = world;
    const withJoinedNode = async (check: (machine: Machine) => Promise<void>, settings?: object): Promise<void> => {
      // The initial members have configured certificates, so only a node that has joined follows the CA.
      const machine = cluster.addEmptyMachine(settings);
      await waitUntilJoined(world, machine);
      try {
        await check(machine);
      } finally {
        await retry(() => removeMember(world, machine));
        cluster.turnOff(machine);
        cluster.machines.splice(cluster.machines.indexOf(machine), 1);
      }
    };
    const adopt: Operation = (random) => withJoinedNode((machine) => checkAdoption(world, machine, random.chance(0.5)));
    const renew: Operation = (random) => withJoinedNode((machine) => checkRenewal(world, machine, random.chance(0.5)));
    const renewInStandby: Operation = async () => {
      const { primary } = (await world.read<{ primary: string }>('sys/regions', {}, inRoot)).data;
      const region = cluster.settings.regions?.find((name) => name !== primary);
      await withJoinedNode((machine) => checkRenewalWithoutPrimary(world, machine), { region });
    };
    return { betweenRounds: cluster.settings.regions === undefined ? { adopt, renew } : { renewInStandby } };
  },
};

async function checkAdoption(world: World, machine: Machine, isCrashing: boolean): Promise<void> {
  const { cluster, call, read, fail } = world;
  const readFile = (name: string): string => readFileSync(join(machine.config.dataDirectory, 'identity', name), 'utf8');
  const expectIssuer = async (pem: string, violation: string): Promise<void> => {
    await world.settle();
    await sleep(5_000);
    if (!new X509Certificate(readFile('node.pem')).verify(new X509Certificate(pem).publicKey)) fail(violation);
  };
  const original = readFile('ca.pem');
  const snapshot = await read(snapshotPath, {}, inRoot);
  const certificate = await retainNewCa(world);
  await expectIssuer(original, 'cluster-ca/adopted-without-request');
  await world.write(path, { certificate }, inRoot);
  if (isCrashing) cluster.crash(machine);
  await cluster.start(machine);
  await expectIssuer(certificate, 'cluster-ca/not-adopted');
  await restoreSnapshot(world, snapshot);
  await expectIssuer(certificate, 'cluster-ca/replaced-by-restore');
  const { code, body } = await call('write', path, { certificate: original }, inRoot);
  // A CA that was created with a wrong clock is refused for another reason.
  if (code === 'invalid-input' && !body.includes('not yet valid')) fail('cluster-ca/not-retained');
}

interface CertificateFile {
  readonly read: () => ParsedCertificate;
  readonly countDaysLeft: () => number;
  /** Dates the certificate a year back. Skipping a year would instead expire every other workload's credentials. */
  readonly backdate: () => void;
}

async function openCertificateFile({ cluster, settle }: World, machine: Machine): Promise<CertificateFile> {
  const file = join(machine.config.dataDirectory, 'identity', 'node.pem');
  await settle();
  const runtime = cluster.leader && getContext(cluster.leader)?.runtime;
  const ca = runtime && readClusterCa(runtime.state(clusterMounts.system));
  if (ca === undefined) throw new RequestFailure('the cluster has no leader');
  if (parseCertificate(ca.certificate, 'the CA').notBeforeMs > cluster.wallMs)
    throw new RequestFailure('the CA was created with a wrong clock');
  const read = (): ParsedCertificate => parseCertificate(new X509Certificate(readFileSync(file)).raw, file);
  return {
    read,
    countDaysLeft: () => Math.round((read().notAfterMs - cluster.wallMs) / dayMs),
    backdate: () => {
      const { publicKey, names: hosts } = read();
      const options = {
        publicKey,
        hosts,
        name: machine.name,
        nowMs: cluster.wallMs - 365 * dayMs,
        random: randomBytes,
      };
      writeFileSync(file, `${encodePem('CERTIFICATE', issueNodeCertificate(ca, options))}\n`);
    },
  };
}

/** An operator must reach a standby region to promote it. */
async function checkRenewalWithoutPrimary(world: World, machine: Machine): Promise<void> {
  const { cluster, fail } = world;
  const { countDaysLeft, backdate } = await openCertificateFile(world, machine);
  await sleep(5_000);
  const stopped = cluster.machines.filter(({ config }) => config.region !== machine.config.region);
  for (const one of [...stopped, machine]) cluster.crash(one);
  backdate();
  await cluster.start(machine);
  await sleep(25_000);
  if (countDaysLeft() < 30) fail('cluster-ca/standby-not-renewed');
  await Promise.all(stopped.map((one) => cluster.start(one)));
  await world.settle();
}

async function checkRenewal(world: World, machine: Machine, isSealed: boolean): Promise<void> {
  const { cluster, fail } = world;
  const { read, countDaysLeft, backdate } = await openCertificateFile(world, machine);
  const runRenewal = async (): Promise<void> => {
    await machine.process?.enter(() => machine.process?.node?.reloadCertificates());
  };
  if (isSealed) {
    await world.write('sys/seal', {}, { ...inRoot, machine });
    backdate();
    await runRenewal();
  } else {
    cluster.crash(machine);
    backdate();
    await cluster.start(machine);
  }
  await sleep(10_000);
  if (countDaysLeft() !== 30) fail('cluster-ca/not-renewed', `${countDaysLeft()} days left`);
  // A node that is off does not learn of its removal. A cluster of two needs its vote.
  if (cluster.machines.length > 3) cluster.crash(machine);
  await retry(() => removeMember(world, machine));
  cluster.crash(machine);
  backdate();
  const expired = read();
  await cluster.start(machine);
  await sleep(15_000);
  const member = cluster.leader;
  const context = member && getContext(member);
  const outcome = context && (await member.process?.enter(() => renewMemberCertificate(context, expired)));
  if (countDaysLeft() > 0 || outcome?.kind === 'renewed') fail('cluster-ca/removed-node-renewed');
}

/**
 * Stores a CA as the restore of another cluster's snapshot does, because a seed has only one cluster. Returns its PEM.
 */
async function retainNewCa({ cluster, call, fail }: World): Promise<string> {
  const ca = await generateClusterCa({ clusterId: 'lost', random: randomBytes, nowMs: cluster.wallMs });
  const certificate = encodePem('CERTIFICATE', ca.certificate);
  if ((await call('write', path, { certificate }, inRoot)).ok) fail('cluster-ca/unknown-adopted');
  const { leader } = cluster;
  const runtime = leader && getContext(leader)?.runtime;
  if (runtime === undefined) throw new RequestFailure('the cluster has no leader');
  const fact = systemFacts.encode({ type: 'clusterCasRetained', cas: [ca] });
  const facts = [{ mount: clusterMounts.system, factVersion: runtime.factVersion, fact }];
  await leader?.process?.enter(() => runtime.recordFacts({ facts, expects: [] }));
  return certificate;
}
