// What the faults share: their timing, and the requests of an operator who does not give up.
import { rmSync, writeFileSync } from 'node:fs';
import { withProofFile } from '@lockstep/server/features/cluster/seals/break-glass';
import type { SeededRandom } from '../simulator/random.ts';
import type { Request, Response } from './client.ts';
import { getJoinTokenFile, type Machine } from './cluster.ts';
import { diskEvents } from './platform/memory-level.ts';
import { schedule, sleep } from './platform/virtual-time.ts';
import { anonymous, inRoot, minuteMs, RequestFailure, requireOk, type World } from './world.ts';

/** Waits up to two seconds for a moment at which a write is at risk: the leader's fsync or the acknowledgement. */
export async function waitForWrite({ cluster, events }: World, random: SeededRandom): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  const onSync = (machine: unknown): unknown => machine === cluster.leader && random.chance(0.6) && resolve();
  const onResponse = ({ operation }: Request, { ok }: Response): unknown => ok && operation === 'write' && resolve();
  if (random.chance(0.5)) diskEvents.on('sync', onSync);
  else events.on('response', onResponse);
  schedule(random.between(0, 2_000), resolve);
  if (random.chance(0.7)) events.emit('fault');
  await promise;
  diskEvents.off('sync', onSync);
  events.off('response', onResponse);
}

/** Repeats an attempt while it throws a `RequestFailure`. Faults end, so three minutes of failures are a violation. */
export async function retry<T>(attempt: () => T | Promise<T>): Promise<T> {
  for (const deadlineMs = performance.now() + 3 * minuteMs; ; await sleep(300))
    try {
      return await attempt();
    } catch (cause) {
      if (!(cause instanceof RequestFailure)) throw cause;
      if (performance.now() > deadlineMs) throw new Error(`the operator cannot finish: ${cause.message}`, { cause });
    }
}

/** Sends a write that is authorized by access to a machine's data directory. */
export function writeLocally<Data>({ write }: World, machine: Machine, path: string): Promise<Response<Data>> {
  return withProofFile(machine.config.dataDirectory, (key) =>
    write<Data>(path, { key }, { ...inRoot, ...anonymous, machine }),
  );
}

export async function invite({ write }: World): Promise<string> {
  return (await write<{ token: string }>('sys/cluster/invite', { ttl: '24h' }, inRoot)).data.token;
}

export async function removeMember({ call }: World, { name }: Pick<Machine, 'name'>): Promise<void> {
  const response = await call('write', 'sys/cluster/remove', { node: name }, inRoot);
  if (response.code !== 'not-found') requireOk(response, `the removal of ${name}`);
}

/**
 * Turns a machine on, and waits until it serves. Invites it if it has no invitation, or one that is no longer valid.
 */
export function waitUntilJoined(world: World, machine: Machine): Promise<void> {
  machine.isOff = false;
  return retry(async () => {
    if (machine.needsInvitation) {
      await removeMember(world, machine);
      writeFileSync(getJoinTokenFile(machine), await invite(world));
      rmSync(machine.config.dataDirectory, { recursive: true, force: true });
      machine.needsInvitation = false;
    }
    await world.cluster.start(machine);
    await world.read('sys/policies/acl/default', {}, { ...inRoot, machine });
  });
}
