// A service with two secrets, whose hosts keep their state through all rollbacks. After each rollback, and before the
// operator resumes the cluster, the hosts and the operator take random steps. See docs/design/rollouts.md.
//
// Invariants:
// - `paused-slot`: no host gets a slot in a pause.
// - `untried-change`: a running host changes only through a trial, `--now`, or a deletion.
// - `outdated-start`: a starting host gets no value older than a write that followed the rollback. That ends with a
//   pass, and does not apply while the hosts that have asked suggest that nothing was lost.
// - `deleted-version`: no host keeps a version that was deleted after the rollback.
// - `convergence`: all hosts reach a good write once the cluster is resumed.
import type { AssignedSecret, RolloutAssignment } from '@lockstep/reports/rollout-reports';
import type { RolloutStatus } from '@lockstep/reports/rollout-status';
import type { SeededRandom } from '../simulator/random.ts';
import type { RequestOptions } from './client.ts';
import { startChecks } from './model/oracle.ts';
import { enrollHost, type Host } from './service-client.ts';
import { ignoreFailure, requireOk, type Rollback, type World } from './world.ts';

const service = 'roll-fleet';
const rolloutPath = `sys/services/${service}/rollout`;
const secretNames = ['fleet-x', 'fleet-y'];
/** More steps could outlast the revisions that the server keeps. */
const stepsPerRollback = 12;
/** Enough for a run, so that `max_versions` removes none. */
const versionsMax = 200;
// biome-ignore format: repetitions are weights
const actions = [
  'put', 'put', 'put', 'delete', 'destroy', 'restart', 'restart', 'restart', 'ask', 'ask', 'ask', 'ask', 'now',
] as const;

type HostAction = 'ask' | 'restart' | 'passed' | 'failed';

interface Replica {
  readonly host: Host;
  token: string;
  settled?: RolloutAssignment;
  trial?: RolloutAssignment | undefined;
}

interface Version {
  readonly name: string;
  readonly version: number;
  readonly writtenMs: number;
  /** `ordered` lasts until a host asks. A write in that time makes it `outdated`, and hosts then keep their value. */
  deletion: 'none' | 'ordered' | 'effective' | 'outdated';
}

interface VersionMetadata {
  readonly created_time: string;
  readonly deletion_time: string;
  readonly destroyed: boolean;
}

export class RolloutFleet {
  /** Set while every restore leaves the cluster paused. */
  isPaused = false;
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #replicas: Replica[] = [];
  /** The changes and the steps after rollbacks, which run one at a time. */
  #work: Promise<unknown> = Promise.resolve();
  #lastResponseMs = 0;
  #hasConverged = true;

  constructor(world: World, random: SeededRandom) {
    this.#world = world;
    this.#random = random;
  }

  /** Needs the mount `roll-kv`, and the group `roll`. */
  async setUp(): Promise<void> {
    const { cluster, events, afterRollback, write } = this.#world;
    for (const name of secretNames) {
      await write(`roll-kv/metadata/${name}`, { max_versions: versionsMax });
      await this.#put(name);
    }
    const env = Object.fromEntries(secretNames.map((name, at) => [`KEY_${at}`, `roll-kv/${name}`]));
    await write(`sys/services/${service}`, { owner: 'roll', runs_on: { hosts: service }, env });
    for (const suffix of ['a', 'b', 'c']) {
      const host = await enrollHost(this.#world, service, `${service}-${suffix}`);
      this.#replicas.push({ host, token: host.token });
    }
    for (const replica of this.#replicas) await this.#exchange(replica, 'restart');
    afterRollback.push((rollback) => this.#enqueue(() => this.#followRollback(rollback)));
    // A promotion loses only what the primary region has written during a split.
    events.on('fault', () => {
      if (cluster.network.regionSplits > 0) void this.change({ machine: cluster.leader });
    });
  }

  /** Replaces a secret on most hosts, so that a rollback can lose that. */
  change(options?: RequestOptions): Promise<unknown> {
    return this.#enqueue(async () => {
      await this.#put(this.#random.pick(secretNames), options);
      for (const replica of this.#replicas.filter(() => this.#random.chance(0.8))) {
        await this.#exchange(replica, 'ask', options);
        if (replica.trial !== undefined) await this.#exchange(replica, 'passed', options);
      }
    });
  }

  checkConvergence(): Promise<unknown> {
    return this.#enqueue(async () => {
      if (this.#hasConverged) return;
      const check = startChecks(this.#world, 'rollout');
      const written: Version[] = [];
      for (const name of secretNames) written.push(await this.#put(name));
      const isUpdated = (replica: Replica): boolean =>
        replica.trial === undefined && written.every((one) => hasVersion(replica.settled, one));
      // A host may first have to end an earlier trial, or leave a withdrawn revision.
      for (let round = 0; round < 4; round++)
        for (const replica of this.#replicas.filter((one) => !isUpdated(one))) {
          if (replica.trial === undefined) await this.#exchange(replica, 'ask');
          if (replica.trial !== undefined) await this.#exchange(replica, 'passed');
        }
      check(this.#replicas.every(isUpdated), 'convergence', this.#describe());
      this.#hasConverged = true;
    });
  }

  #enqueue(work: () => Promise<void>): Promise<unknown> {
    this.#work = this.#work.then(work).catch(ignoreFailure);
    return this.#work;
  }

  async #followRollback({ startMs = 0 }: Rollback): Promise<void> {
    const world = this.#world;
    const random = this.#random;
    this.#hasConverged = false;
    // The model needs all requests since the rollback, and write times in their true order.
    if (this.#lastResponseMs > startMs || world.rewindsMs.length > 0) return;
    const check = startChecks(world, 'rollout');
    const restored = await this.#readVersions();
    const versions = [...restored];
    const listHeld = ({ settled }: Replica): Version[] => versions.filter((one) => hasVersion(settled, one));
    const lost = new Set(
      this.#replicas
        .map(({ settled }) => settled)
        .filter((held) => held?.secrets.some((one) => one.version > 0 && !restored.some((it) => isVersion(one, it)))),
    );
    // These hosts may get another revision in their next response.
    const excused = new Set(this.#replicas.filter((one) => listHeld(one).some((held) => held.deletion !== 'none')));
    // These hosts run a revision that may have no pass, which the server can replace at any time.
    const unproven = new Set<Replica>();
    let evidence: 'none' | 'nothing-lost' | 'doubtful' | 'passed' = 'none';

    const runHost = async (replica: Replica, action: HostAction): Promise<void> => {
      const before = replica.settled;
      const answer = await this.#exchange(replica, action);
      const detail = `${action} on ${replica.host.name}; ${this.#describe()}`;
      for (const one of versions) if (one.deletion === 'ordered') one.deletion = 'effective';
      if (action === 'passed') evidence = 'passed';
      else if (evidence === 'none' && action === 'restart') evidence = 'doubtful';
      else if (evidence !== 'passed' && action !== 'restart' && lost.has(before)) evidence = 'doubtful';
      else if (evidence === 'none' && !this.isPaused) evidence = 'nothing-lost';
      check(!(answer.is_trial && this.isPaused), 'paused-slot', detail);
      if (answer.is_trial) return;

      const isDistrusted = evidence === 'none' || evidence === 'doubtful';
      const mayChange = excused.delete(replica) || unproven.has(replica) || ['restart', 'passed'].includes(action);
      check(mayChange || answer.id === before?.id, 'untried-change', detail);
      if (answer.is_waiting) {
        const { newest } = (await world.read<RolloutStatus>(rolloutPath)).data;
        if (answer.id === newest.id || (answer.id !== before?.id && !isDistrusted)) unproven.add(replica);
      }
      for (const held of listHeld(replica)) {
        const later = versions.filter(({ name, version }) => name === held.name && version > held.version);
        // The server does not know that a lost revision has a version which the restored state has superseded.
        const isUnknown = answer.secrets.length === 0 && later.some((one) => restored.includes(one));
        check(held.deletion !== 'effective' || isUnknown, 'deleted-version', detail);
        const isOutdated = later.some((one) => !restored.includes(one) && one.deletion === 'none');
        check(!(action === 'restart' && isDistrusted && isOutdated), 'outdated-start', detail);
      }
    };

    for (let step = 0; step < stepsPerRollback; step++) {
      const action = random.pick(actions);
      const name = random.pick(secretNames);
      const replica = random.pick(this.#replicas);
      const own = versions.filter((one) => one.name === name);
      if (action === 'put') {
        versions.push(await this.#put(name));
        for (const one of own) if (one.deletion === 'ordered') one.deletion = 'outdated';
      } else if (action === 'delete' || action === 'destroy') {
        const target = own.filter(({ deletion }) => deletion === 'none').at(-1 - random.below(2));
        if (target === undefined) continue;
        await this.#write(`roll-kv/${action}/${name}`, { versions: [target.version] });
        target.deletion = 'ordered';
        for (const one of this.#replicas) excused.add(one);
      } else if (action === 'now') {
        // It ends all doubt, so it comes late.
        if (step < stepsPerRollback - 4) continue;
        await this.#write(rolloutPath, { now: true });
        evidence = 'passed';
        for (const one of this.#replicas) excused.add(one);
      } else if (action === 'restart') {
        await runHost(replica, 'restart');
        await runHost(replica, 'ask');
      } else await runHost(replica, replica.trial ? random.pick(['passed', 'failed', 'failed'] as const) : 'ask');
    }
  }

  async #readVersions(): Promise<readonly Version[]> {
    const found: Version[] = [];
    for (const name of secretNames) {
      const { data } = await this.#world.read<{ versions: Record<string, VersionMetadata> }>(
        `roll-kv/metadata/${name}`,
      );
      for (const [version, one] of Object.entries(data.versions)) {
        const deletion = one.destroyed || one.deletion_time !== '' ? 'outdated' : 'none';
        found.push({ name, version: Number(version), writtenMs: Date.parse(one.created_time), deletion });
      }
    }
    return found;
  }

  async #put(name: string, options?: RequestOptions): Promise<Version> {
    type Written = VersionMetadata & { readonly version: number };
    const written = await this.#write<Written>(`roll-kv/data/${name}`, { data: { key: 'value' } }, options);
    return { name, version: written.version, writtenMs: Date.parse(written.created_time), deletion: 'none' };
  }

  /** Sends an agent's request, and follows the assignment. */
  async #exchange(replica: Replica, action: HostAction, options?: RequestOptions): Promise<RolloutAssignment> {
    const held = action === 'passed' ? replica.trial : replica.settled;
    const result = action === 'ask' ? 'running' : action;
    const body = action === 'restart' ? {} : { revision: held?.id ?? '', trial: replica.trial?.id ?? '', result };
    const post = () =>
      this.#world.call<RolloutAssignment>('write', rolloutPath, body, { ...options, token: replica.token });
    let response = await post();
    if (response.status === 403) {
      replica.token = requireOk(await replica.host.logIn(), 'the login of a host').auth.client_token;
      response = await post();
    }
    const { data, receivedMs } = requireOk(response, rolloutPath);
    this.#lastResponseMs = receivedMs;
    replica.trial = data.is_trial ? data : undefined;
    // The assignment of a lost revision has no secrets.
    const settled = data.is_trial || data.secrets.length === 0 ? held : data;
    if (settled !== undefined) replica.settled = settled;
    return data;
  }

  async #write<Data>(path: string, body: object, options?: RequestOptions): Promise<Data> {
    const { data, receivedMs } = await this.#world.write<Data>(path, body, options);
    this.#lastResponseMs = receivedMs;
    return data;
  }

  #describe(): string {
    const format = (one?: RolloutAssignment): string => one?.secrets.map(({ version }) => version).join() ?? '-';
    return this.#replicas.map(({ settled, trial }) => `runs ${format(settled)}, tries ${format(trial)}`).join('; ');
  }
}

function hasVersion(assignment: RolloutAssignment | undefined, version: Version): boolean {
  return assignment?.secrets.some((secret) => isVersion(secret, version)) === true;
}

function isVersion(secret: AssignedSecret, { name, version, writtenMs }: Version): boolean {
  return secret.path === `roll-kv/${name}` && secret.version === version && secret.written_ms === writtenMs;
}
