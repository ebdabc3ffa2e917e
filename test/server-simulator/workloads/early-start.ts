// Invariants of handlers that start before their prerequisites are met; see docs/design/early-start.md.
// A leader that has been replaced neither commits, returns nor acts on what it has decided from its own state.
// A request whose request line is not written has no effect, calls no other system, and returns no result.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SeededRandom } from '../../simulator/random.ts';
import { getContext, type Machine } from '../cluster.ts';
import { beforeNextWrite, fullFiles } from '../platform/files.ts';
import { sleep } from '../platform/virtual-time.ts';
import { SimulatedDatabase } from '../simulated-database.ts';
import type { Workload } from '../workload.ts';
import { allow, RequestFailure, type World } from '../world.ts';

const policyPath = 'sys/policies/acl/early';
const plaintext = btoa('early');

export const workload: Workload = {
  setUp: async (world) => {
    const database = new SimulatedDatabase('early', world.secrets);
    await world.write('sys/mounts/early-kv', { type: 'kv' });
    await world.write('sys/mounts/early-versions', { type: 'kv', options: { version: '2' } });
    await world.write('sys/mounts/early-transit', { type: 'transit' });
    await world.write('sys/mounts/early-db', { type: 'database' });
    await world.write('early-transit/keys/a');
    const hasPeers = world.cluster.machines.length > 1 && world.cluster.settings.regions === undefined;
    return {
      betweenRounds: {
        startEarly: async (random, id) => {
          await failAuditFile(world, database, id);
          await failRequestLine(world);
          // In some elections, the former leader steps down before its successor commits anything.
          if (hasPeers) for (const round of [1, 2, 3]) await replaceLeader(world, database, random, `${id}-${round}`);
        },
      },
    };
  },
};

async function replaceLeader(world: World, database: SimulatedDatabase, random: SeededRandom, id: string) {
  const { cluster, call, write, fail } = world;
  await write(policyPath, allow('early-kv/before-*', 'early-transit/*', 'early-db/*'));
  const token = (await write('auth/token/create', { policies: ['early'], ttl: '10m' })).auth.client_token;
  const linked = `early-versions/data/${id}`;
  await write(linked, { data: { password: 'a', copy: 'a' } });
  await world.settle();
  const former = requireLeader(world);
  const asHolder = { token, machine: former };
  const release = Promise.withResolvers<void>();
  former.partition = former.config.node.id;
  try {
    const findSuccessor = () => cluster.running.find((machine) => machine !== former && isLeader(machine));
    while (findSuccessor() === undefined && isLeader(former)) await sleep(10);
    if (!isLeader(former)) return;
    await write(policyPath, allow('early-kv/after-*'), { machine: findSuccessor() });
    // A write keeps the references that still hold, and no expectation protects that read.
    await write(linked, { data: { password: 'a' }, references: { copy: '${password}' } }, { machine: findSuccessor() });

    // A slow audit file delays the proposal until this node follows its successor.
    if (random.chance(0.7)) beforeNextWrite.set(getAuditFile(world, former), () => release.promise);
    const { callCount } = database;
    const pending = [
      call('write', `early-kv/before-${id}`, { a: 'b' }, asHolder),
      call('write', `early-kv/after-${id}`, { a: 'b' }, asHolder),
      call('write', 'early-transit/encrypt/a', { plaintext }, asHolder),
      call('write', linked, { data: { password: 'a', copy: 'a' } }, { machine: former }),
      call('write', 'early-db/config/a', database.connection, asHolder),
    ] as const;
    await sleep(200);
    former.partition = 0;
    await sleep(1_000);
    release.resolve();
    const [withdrawn, granted, encrypted] = await Promise.all(pending);
    if (withdrawn.ok || (await call('read', `early-kv/before-${id}`)).ok) fail('stale-leader/committed', id);
    await call('patch', linked, { data: { password: 'b' } });
    const { data } = (await world.read<{ data: { password: string; copy: string } }>(linked)).data;
    if (data.copy !== data.password) fail('stale-leader/committed', `${id} has lost its reference`);
    if (granted.status === 403) fail('stale-leader/error', id);
    if (encrypted.ok) fail('stale-leader/result', id);
    if (database.callCount > callCount) fail('stale-leader/external-call', id);
  } finally {
    former.partition = 0;
    release.resolve();
  }
}

async function failAuditFile(world: World, database: SimulatedDatabase, id: number): Promise<void> {
  const { call, fail } = world;
  const machine = requireLeader(world);
  const { callCount } = database;
  fullFiles.add(getAuditFile(world, machine));
  const responses = await Promise.all([
    call('write', `early-kv/unaudited-${id}`, { a: 'b' }, { machine }),
    call('write', 'early-transit/encrypt/a', { plaintext }, { machine }),
    call('write', 'early-db/config/a', database.connection, { machine }),
  ]);
  fullFiles.clear();
  await world.settle();
  if ((await call('read', `early-kv/unaudited-${id}`)).ok) fail('unaudited-request/committed');
  if (database.callCount > callCount) fail('unaudited-request/external-call');
  for (const { code } of responses) if (code !== 'unavailable') fail('unaudited-request/not-refused', code);
}

/** Fails one write. On a leader with peers, the confirmation puts the response line into the next one. */
async function failRequestLine(world: World): Promise<void> {
  const machine = requireLeader(world);
  const file = getAuditFile(world, machine);
  beforeNextWrite.set(file, () => Promise.reject(new Error('EIO: i/o error')));
  const { ok, requestId } = await world.call('write', 'early-transit/encrypt/a', { plaintext }, { machine });
  const lines = readFileSync(file, 'utf8').split('\n');
  const hasLine = lines.some((line) => line.includes('"type":"request"') && line.includes(requestId));
  if (ok && !hasLine) world.fail('unaudited-request/result');
}

function requireLeader({ cluster }: World): Machine {
  if (cluster.leader === undefined) throw new RequestFailure('no leader');
  return cluster.leader;
}

const isLeader = (machine: Machine): boolean => getContext(machine)?.consensus.status().raft.role === 'leader';

const getAuditFile = ({ cluster }: World, { name }: Machine): string => join(cluster.folder.path, name, 'audit.log');
