import { join } from 'node:path';
import type { RefreshLoop } from '@lockstep/client/rotation/refresh-loop';
import type { AgentSettings } from '../config/agent-config.ts';
import type { AgentContext } from '../workload/context.ts';
import { createLoggedHealth, type ItemHealth } from '../workload/item-health.ts';
import type { StateStore } from '../workload/machine.ts';
import type { HostSession, ItemStatus } from '../workload/options.ts';
import { SavedSession, type SavedToken } from '../workload/saved-session.ts';
import { computeDigest } from '../workload/state-file.ts';
import { revokeCredentials } from '../workload/workload-state.ts';
import { type SavedEnrollment, SelfEnrollment } from './self-enrollment.ts';

interface HostState {
  /** Digest of the login settings. */
  readonly identity: string;
  readonly tokens: readonly SavedToken[];
  /** Tokens of earlier login settings. They are not used, but may own leases. */
  readonly retired: readonly SavedToken[];
  /** Set if the machine has enrolled itself. */
  readonly enrollment?: SavedEnrollment | undefined;
}

/**
 * Returns a digest of an enrolled host's secret ID. Removing a host revokes its workloads' certificates, which an agent
 * cannot see. A new secret ID is the only sign of that.
 */
export async function identifyEnrollment({ host, login }: AgentSettings): Promise<string | undefined> {
  if (host === undefined || login.method !== 'approle' || login.secretId === undefined) return undefined;
  // The next login reports a file that cannot be read.
  return await Promise.resolve(login.secretId()).then(computeDigest, () => undefined);
}

/**
 * The host's session. Its token survives a restart, with the leases that it owns, and without using a secret ID again.
 */
export class HostLogin {
  readonly #context: AgentContext;
  readonly #file: StateStore<HostState>;
  readonly #session: SavedSession;
  readonly #health: ItemHealth;
  readonly #saving: RefreshLoop;
  readonly #getState: () => HostState;
  readonly #enrollment: SelfEnrollment | undefined;

  /** @param onReplaced - Called when the machine has enrolled itself again, which changes `enrollment`. */
  constructor(context: AgentContext, settings: AgentSettings, onReplaced?: () => void) {
    const { host, hostGroup, login, loginKey, stateDirectory } = settings;
    this.#context = context;
    this.#file = context.machine.openStateFile(join(stateDirectory, 'host'));
    const saved = this.#file.read((message) => context.log('warn', message));
    const identity = computeDigest(JSON.stringify([context.connection.namespace, loginKey]));
    const tokens = saved?.identity === identity ? saved.tokens : [];
    const retired = [...(saved?.retired ?? []), ...(saved?.identity === identity ? [] : (saved?.tokens ?? []))].filter(
      ({ expiresMs = Infinity }) => expiresMs > context.now(),
    );
    this.#health = createLoggedHealth(context.log, { item: 'login' });
    const onEnrolled = (hasReplaced: boolean): void => {
      this.#saving.wake();
      if (hasReplaced) onReplaced?.();
    };
    const enrollment = saved?.identity === identity ? saved.enrollment : undefined;
    if (hostGroup !== undefined)
      this.#enrollment = new SelfEnrollment(context, { group: hostGroup, proof: login, saved: enrollment, onEnrolled });
    this.#session = new SavedSession(context, {
      login: this.#enrollment?.login ?? login,
      wrapLogin: this.#enrollment?.wrapLogin,
      refusalHint:
        host &&
        `the host "${host}" may have been removed or contained; see lockstep host list, and run lockstep agent enroll with a new invitation`,
      // A fleet logs in at once. An agent that is not enrolled may use a Vault server, which sends no heartbeats.
      mayQueue: host !== undefined || hostGroup !== undefined,
      saved: tokens,
      health: this.#health,
      onChange: () => this.#saving.wake(),
    });
    // A token from a file belongs to whoever wrote it.
    this.#getState = () => ({
      identity,
      retired,
      tokens: login.method === 'token' ? [] : this.#session.save(),
      enrollment: this.#enrollment?.save(),
    });
    this.#saving = createLoggedHealth(context.log, { item: 'state' }).startLoop("save the host's token", () =>
      this.#file.write(this.#getState()).then(() => Infinity),
    );
  }

  get session(): HostSession {
    return this.#session.client;
  }

  /** The current value of `AgentContextOptions.enrollment`. */
  get enrollment(): string | undefined {
    return this.#enrollment?.id ?? this.#context.enrollment;
  }

  /** Whether the cluster has accepted the host's token, and the last request for it has succeeded. */
  get isLoggedIn(): boolean {
    return this.#health.hasResult && this.#health.error === undefined;
  }

  status(): ItemStatus {
    const { error, failures } = this.#health;
    return { name: 'login', expiresMs: this.#session.client.getTokenExpiresMs(), error, failures };
  }

  async stop(): Promise<void> {
    await Promise.all([this.#session.stop(), this.#saving.stop()]);
    await this.#file.write(this.#getState()).catch(this.#health.fail);
  }

  /** Stops, and revokes the host's tokens with their leases. */
  async revoke(): Promise<void> {
    await this.stop();
    const { tokens, retired } = this.#getState();
    await revokeCredentials(
      [...retired, ...tokens].map(({ id }) => ({ kind: 'token', id })),
      { client: this.#context.client },
    );
    await this.#file.remove();
  }
}
