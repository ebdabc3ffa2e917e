import type { Client, ClientOptions } from '@lockstep/client/client';
import { requestOrThrow } from '@lockstep/test/faults/grants/request-or-throw';
import { requireStringField } from '@lockstep/test/support/require-string-field';
import { waitUntil } from '@lockstep/test/support/wait';
import { declareServices, deleteServices, enrollHost } from '../fleet/enroll-hosts.ts';
import { startEnrolledAgent } from '../fleet/enrolled-agent.ts';
import type { FleetHost } from '../fleet/service-record.ts';

const groupLifetimeRounds = 2;
const jobsPerRound = 10;

const listHosts = (group: string): readonly string[] => [`${group}-a`, `${group}-b`];

/** A fleet of constant size that never reuses a name. The host group of the first round remains until the end. */
export class ChangingFleet implements AsyncDisposable {
  readonly #root: Client;
  readonly #connection: ClientOptions;
  readonly #folder: string;
  readonly #agents = new Map<string, FleetHost>();
  #round = 0;

  constructor(root: Client, connection: ClientOptions, folder: string) {
    this.#root = root;
    this.#connection = connection;
    this.#folder = folder;
  }

  /** Resolves when every service has this round's secret. */
  async runRound(): Promise<void> {
    this.#round += 1;
    const round = this.#round;
    if (round > groupLifetimeRounds + 1) await this.#removeGroup(`group-${round - groupLifetimeRounds}`);
    await requestOrThrow(this.#root, ['write', 'secret/data/fleet', { data: { version: round } }]);
    await this.#addGroup(`group-${round}`);
    await Promise.all(Array.from({ length: jobsPerRound }, () => this.#runJob()));
    for (const [host, { record }] of this.#agents) {
      const { services } = record;
      await waitUntil(() => services.every(({ secretVersion }) => secretVersion === round), `${host} is current`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { agent } of this.#agents.values()) await agent.stop();
  }

  async #addGroup(group: string): Promise<void> {
    await declareServices(this.#root, group);
    for (const host of listHosts(group)) {
      const login = { ...(await enrollHost(this.#root, group, host)), reloads: 1 };
      this.#agents.set(host, await startEnrolledAgent(this.#connection, login, this.#folder));
    }
  }

  async #removeGroup(group: string): Promise<void> {
    for (const host of listHosts(group)) {
      await this.#agents.get(host)?.agent.stop();
      this.#agents.delete(host);
      await requestOrThrow(this.#root, ['write', `sys/hosts/groups/${group}/remove`, { name: host }]);
    }
    await deleteServices(this.#root, group);
  }

  /** Obtains a token and a database account, and lets them expire. */
  async #runJob(): Promise<void> {
    const { auth = {} } = await requestOrThrow(this.#root, [
      'write',
      'auth/token/create',
      { policies: ['shop'], ttl: '1m' },
    ]);
    await requestOrThrow(this.#root, ['read', 'database/creds/fleet'], requireStringField(auth, 'client_token'));
  }
}
