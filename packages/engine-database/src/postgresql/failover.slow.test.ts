import { expect, onTestFinished, test } from 'vitest';
import {
  checkCredentialLifecycle,
  configureEngine,
  readCredentials,
} from '../test-servers/credential-lifecycle.fixture.ts';
import { startPostgresql } from '../test-servers/postgresql.fixture.ts';

test.for(['crashes', 'hangs'])(
  'issues, renews and revokes on the promoted replica after the primary %s',
  async (fault) => {
    const primary = await startPostgresql();
    onTestFinished(primary.stop);
    const replica = await primary.startReplica();
    onTestFinished(replica.stop);
    // The replica comes first, so it must be skipped until it is promoted.
    const hosts = `127.0.0.1:${replica.port},127.0.0.1:${primary.port}`;
    const query = fault === 'hangs' ? 'connect_timeout=3' : 'target_session_attrs=read-write';
    const engine = await configureEngine(
      {
        plugin_name: 'postgresql-database-plugin',
        connection_url: `postgresql://{{username}}:{{password}}@${hosts}/postgres?${query}`,
        ...primary.admin,
      },
      { creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}' VALID UNTIL '{{expiration}}'` },
    );
    await engine.request('write', 'rotate-root/db');
    const earlier = await readCredentials(engine);
    const findAccount = (): Promise<unknown> =>
      replica.query('SELECT 1 FROM pg_roles WHERE rolname = $1', [earlier[0]]);
    await expect.poll(findAccount).toHaveLength(1);

    if (fault === 'hangs') primary.process.pause();
    else {
      await primary.process.stop('SIGQUIT');
      await expect(engine.renew(engine.leases()[0] ?? expect.unreachable())).rejects.toMatchObject({
        code: 'unavailable',
      });
    }
    await replica.query('SELECT pg_promote()');

    await replica.logIn(...earlier);
    await checkCredentialLifecycle(engine, replica.logIn);
    expect(await findAccount()).toEqual([]);
    primary.process.resume();
  },
);
