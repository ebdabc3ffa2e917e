import { LockstepError } from '@lockstep/contract/errors';
import type { ChangeUserParams, ConnectionDetails, Database } from '@lockstep/database-plugin/database';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { postgresql } from '@lockstep/engine-database/postgresql/postgresql';
import { loop, sleep } from './platform/virtual-time.ts';

/** Replaces the PostgreSQL driver with a table of accounts. The administrator is `admin`. */
export class SimulatedDatabase {
  readonly passwords = new Map<string, string>();
  /** The accounts whose deletion fails. */
  readonly undroppable = new Set<string>();
  /** Until this `performance.now()`, calls may fail before or after their effect. */
  unreliableUntilMs = 0;
  readonly #secrets: Set<string>;

  /** @param secrets - Receives each password that the cluster sets. */
  constructor(secrets: Set<string>) {
    this.#secrets = secrets;
    Object.assign(postgresql, { open: (details: ConnectionDetails) => this.#open(details) });
  }

  #open({ password }: ConnectionDetails): Database {
    const { passwords } = this;
    const administer = <T>(effect: () => T): Promise<T> =>
      this.#call(() => {
        if (password?.revealText() !== passwords.get('admin')) throw new LoginRefused('wrong password for "admin"');
        return effect();
      });
    const setPassword = ({ username, credential }: ChangeUserParams): Promise<void> =>
      administer(() => {
        if (credential.type !== 'password') return;
        passwords.set(username, credential.password.revealText());
        this.#secrets.add(credential.password.revealText());
      });
    return {
      createUser: setPassword,
      changeUser: setPassword,
      verify: () => administer(() => undefined),
      extendUser: () => administer(() => undefined),
      dropUser: ({ username }) =>
        administer(() => {
          if (this.undroppable.has(username)) throw new LockstepError('unavailable', 'objects depend on the account');
          passwords.delete(username);
        }),
      listUsers: () => administer(() => [...passwords.keys()]),
      canLogIn: (account) => this.#call(() => passwords.get(account.username) === account.password.revealText()),
      close: async () => undefined,
    };
  }

  async #call<T>(effect: () => T): Promise<T> {
    const transmit = async (): Promise<void> => {
      await sleep(loop.random.exponential(20));
      if (performance.now() < this.unreliableUntilMs && loop.random.chance(0.3))
        throw new LockstepError('unavailable', 'the connection was lost');
    };
    const result = await transmit().then(effect);
    await transmit();
    return result;
  }
}
