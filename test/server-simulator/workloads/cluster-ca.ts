// The cluster adopts another CA. A restore keeps that CA, and retains the snapshot's.
import { randomBytes, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { systemFacts } from '@lockstep/engine-system/facts.generated';
import { generateClusterCa } from '@lockstep/server/features/cluster/members/cluster-ca';
import { clusterMounts } from '@lockstep/storage/mounts';
import { encodePem } from '@lockstep/x509/pem';
import { getContext, type Machine } from '../cluster.ts';
import { restoreSnapshot, snapshotPath } from '../faults/rollbacks.ts';
import { removeMember, retry, waitUntilJoined } from '../operator.ts';
import { sleep } from '../platform/virtual-time.ts';
import type { Operation, Workload } from '../workload.ts';
import { inRoot, RequestFailure, type World } from '../world.ts';

const path = 'sys/cluster/adopt-ca';

export const workload: Workload = {
  setUp: async (world) => {
    const { cluster } = world;
    const adopt: Operation = async (random) => {
      // The initial members have configured certificates, so only a node that has joined follows the CA.
      const machine = cluster.addEmptyMachine();
      await waitUntilJoined(world, machine);
      try {
        await checkAdoption(world, machine, random.chance(0.5));
      } finally {
        await retry(() => removeMember(world, machine));
        cluster.turnOff(machine);
        cluster.machines.splice(cluster.machines.indexOf(machine), 1);
      }
    };
    return cluster.settings.regions === undefined ? { betweenRounds: { adopt } } : {};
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
