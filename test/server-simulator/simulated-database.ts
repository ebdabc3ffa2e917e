import { LockstepError } from '@lockstep/contract/errors';
import type { ChangeUserParams, ConnectionDetails, Database } from '@lockstep/database-plugin/database';
import { LoginRefused } from '@lockstep/database-plugin/login-refused';
import { postgresql } from '@lockstep/engine-database/postgresql/postgresql';
import { loop, sleep } from './platform/virtual-time.ts';

/** The latest database with each URL. */
const databases = new Map<unknown, SimulatedDatabase>();

/** Replaces the PostgreSQL driver with a table of accounts. The administrator is `admin`. */
export class SimulatedDatabase {
  /** The body of the request that configures it. */
  readonly connection: Readonly<Record<'plugin_name' | 'connection_url' | 'password', string>>;
  readonly passwords = new Map([['admin', 'first-password']]);
  readonly expiriesMs = new Map<string, number>();
  /** The number of calls that the cluster has begun. */
  callCount = 0;
  /** The accounts whose deletion fails. */
  readonly undroppable = new Set<string>();
  /** Until this `performance.now()`, calls may fail before or after their effect. */
  unreliableUntilMs = 0;
  readonly #secrets: Set<string>;

  /** @param secrets - Receives each password that the cluster sets. */
  constructor(name: string, secrets: Set<string>) {
    this.#secrets = secrets;
    const connection_url = `postgresql://{{username}}:{{password}}@127.0.0.1/${name}`;
    const access = { username: 'admin', password: 'first-password', allowed_roles: '*' };
    this.connection = { ...access, plugin_name: 'postgresql-database-plugin', connection_url };
    databases.set(connection_url, this);
    const open = (details: ConnectionDetails) =>
      (databases.get(details.fields['connection_url']) ?? this).#open(details);
    Object.assign(postgresql, { open });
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
    const setExpiry = ({ username, expiresMs }: { username: string; expiresMs: number }): void => {
      // Concurrent renewals arrive in any order.
      this.expiriesMs.set(username, Math.max(expiresMs, this.expiriesMs.get(username) ?? 0));
    };
    return {
      createUser: (account) => setPassword(account).then(() => setExpiry(account)),
      changeUser: setPassword,
      verify: () => administer(() => undefined),
      extendUser: (account) => administer(() => setExpiry(account)),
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
    this.callCount++;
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
