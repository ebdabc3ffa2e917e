// Real connection pools and a real application run below `lockstep run`, while their accounts and tokens change.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { findTool } from '../docs/page-commands.ts';
import { reservePorts } from '../support/cluster/ports.ts';
import { TestCluster } from '../support/cluster/test-cluster.ts';
import type { TestClient } from '../support/test-client.ts';
import { waitUntil } from '../support/wait.ts';
import { lockstep, type Program, programFolder, startProgram } from './program.fixture.ts';
import {
  createAppRole,
  createPostgresqlRole,
  createRole,
  prepareCluster,
  startTlsPostgresql,
  type TlsPostgresql,
} from './relay.fixture.ts';

interface Pool {
  readonly name: string;
  /** The maximum lifetime of a connection follows as the last argument. */
  readonly command: readonly string[];
  readonly variables?: NodeJS.ProcessEnv;
  readonly template?: string;
}

const findLibrary = (name: string): string =>
  findTool(`../share/${name}`) ?? expect.unreachable('run .ci/run setup relay');
const inPools = (file: string): string => join(import.meta.dirname, 'pools', file);
const pgxProgram = join(programFolder, 'pgx');
const pools: readonly Pool[] = [
  { name: 'node-postgres', command: [process.execPath, inPools('node-postgres.mjs')] },
  {
    name: 'sqlalchemy',
    command: ['python3', inPools('with-sqlalchemy.py')],
    variables: { PYTHONPATH: ['sqlalchemy', 'psycopg'].map(findLibrary).join(delimiter) },
  },
  { name: 'pgx', command: [pgxProgram] },
  {
    name: 'hikaricp',
    command: ['java', '-XX:TieredStopAtLevel=1', '-cp', join(findLibrary('hikaricp'), '*'), inPools('WithHikari.java')],
    template: '#jdbc:postgresql://{{ host }}:{{ port }}/{{ database }}?user={{ username }}&password={{ password }}',
  },
];

let cluster: TestCluster;
let database: TlsPostgresql;

beforeAll(async () => {
  const env = { ...process.env, GOMODCACHE: findLibrary('pgx'), GOPROXY: 'off' };
  execFileSync('go', ['build', '-C', inPools('pgx'), '-buildvcs=false', '-o', pgxProgram, '.'], { env });
  [cluster, database] = await Promise.all([TestCluster.start({ nodes: 3 }), startTlsPostgresql()]);
  await prepareCluster(await getRoot());
  await database.query(`CREATE TABLE visits (pool text); GRANT ALL ON visits TO PUBLIC;
    CREATE ROLE miniflux; GRANT miniflux TO lockstep WITH ADMIN OPTION`);
  await database.query('CREATE DATABASE miniflux OWNER miniflux');
});
afterAll(async () => {
  await cluster.close();
  await database.stop();
});

const getRoot = async (): Promise<TestClient> => (await cluster.waitForLeader()).client;

/** Runs a command with `DATABASE_URL`. Its tokens last `lifetimeSeconds`, and its leases longer. */
async function runWithRelay(mapping: string, lifetimeSeconds: number, { command, variables }: Omit<Pool, 'name'>) {
  const token = { token_ttl: Math.ceil(lifetimeSeconds / 2), token_max_ttl: lifetimeSeconds };
  const { name, roleId, secretId } = await createAppRole(await getRoot(), token);
  writeFileSync(join(programFolder, name), secretId);
  const options = ['--login', `approle,role_id=${roleId},secret_id_file=${name}`, '--relay', `DATABASE_URL=${mapping}`];
  const LOCKSTEP_ADDR = cluster.nodes.map(({ http }) => http).join();
  return startProgram([...lockstep, 'run', ...options, '--', ...command], { ...variables, LOCKSTEP_ADDR });
}

async function startPools(stack: AsyncDisposableStack, lifetimeSeconds: number, connectionSeconds: number) {
  const path = await createRole(await getRoot(), database.connection, { default_ttl: '30s', max_ttl: '1h' });
  const programs = new Map<string, Program>();
  for (const { name, command, template = '', ...pool } of pools) {
    const limited = { ...pool, command: [...command, String(connectionSeconds)] };
    const program = stack.use(await runWithRelay(path + template, lifetimeSeconds, limited));
    await waitUntil(() => program.lines.length > 0 || program.child.exitCode !== null);
    expect(program.lines[0], program.errorLines.join('\n')).toMatch(/^ok /);
    programs.set(name, program);
  }
  return programs;
}

const listErrors = ({ lines }: Program): readonly string[] => lines.filter((line) => !line.startsWith('ok '));
const countAccounts = ({ lines }: Program): number => new Set(lines.filter((line) => line.startsWith('ok '))).size;
const listAllAccounts = (): Promise<unknown> => database.query(`SELECT rolname FROM pg_roles WHERE rolname LIKE 'v-%'`);

/** Starts Miniflux, which migrates its database. The result sends it one request that writes. */
async function startMiniflux(stack: AsyncDisposableStack): Promise<() => Promise<number>> {
  const client_url = `postgresql://localhost:${database.port}/miniflux?sslmode=verify-full`;
  const creation_statements = `${createPostgresqlRole} IN ROLE miniflux; ALTER ROLE "{{name}}" SET role = miniflux`;
  const path = await createRole(await getRoot(), { ...database.connection, client_url }, { creation_statements });
  const { http: port } = await reservePorts();
  const variables = {
    LISTEN_ADDR: `127.0.0.1:${port}`,
    RUN_MIGRATIONS: '1',
    CREATE_ADMIN: '1',
    ADMIN_USERNAME: 'admin',
    ADMIN_PASSWORD: 'password',
    DISABLE_SCHEDULER_SERVICE: '1',
    // One minute is the least that it accepts. The account's lifetime below leaves a connection 63 s.
    DATABASE_CONNECTION_LIFETIME: '1',
  };
  const program = stack.use(await runWithRelay(path, 142, { command: ['miniflux.app'], variables }));
  const isListening = (): Promise<unknown> => fetch(`http://127.0.0.1:${port}/healthcheck`).catch(() => undefined);
  await waitUntil(async () => program.child.exitCode !== null || (await isListening()));
  expect(program.child.exitCode, program.errorLines.join('\n')).toBeNull();
  const headers = { authorization: `Basic ${btoa('admin:password')}` };
  return async () => {
    const body = JSON.stringify({ title: crypto.randomUUID() });
    return (await fetch(`http://127.0.0.1:${port}/v1/categories`, { method: 'POST', headers, body })).status;
  };
}

test('four pools and Miniflux use five accounts without an error, although the leader is killed', async (context) => {
  {
    await using stack = new AsyncDisposableStack();
    const createCategory = await startMiniflux(stack);
    // HikariCP accepts no lifetime below 30 s, which is 45% of 67 s.
    const programs = await startPools(stack, 72, 30);
    const minifluxAccounts = new Set<unknown>();
    const statuses: number[] = [];
    const countMinifluxAccounts = async (): Promise<number> => {
      statuses.push(await createCategory());
      const sessions = await database.query(`SELECT usename FROM pg_stat_activity WHERE datname = 'miniflux'`);
      for (const { usename } of sessions) if (usename !== null) minifluxAccounts.add(usename);
      return minifluxAccounts.size;
    };
    for (let count = 2; count <= 5; count++) {
      // A change comes every 71 s, and the pool follows it within a minute.
      await expect.poll(countMinifluxAccounts, { interval: 1_000, timeout: 200_000 }).toBeGreaterThanOrEqual(count);
      if (count === 2) await (await cluster.waitForLeader()).process.kill();
    }
    expect(statuses.filter((status) => status !== 201)).toEqual([]);
    await context.annotate(`miniflux: ${statuses.length} requests, ${minifluxAccounts.size} accounts`);
    for (const [name, program] of programs) {
      expect(listErrors(program), name).toEqual([]);
      expect(countAccounts(program), name).toBeGreaterThanOrEqual(5);
      await context.annotate(`${name}: ${program.lines.length} transactions, ${countAccounts(program)} accounts`);
    }
  }
  expect(await listAllAccounts()).toEqual([]);
});

test('a pool that never replaces its connections sees at most one error for each, and recovers', async (context) => {
  {
    await using stack = new AsyncDisposableStack();
    const programs = await startPools(stack, 20, 0);
    for (const [name, program] of programs) {
      await waitUntil(() => countAccounts(program) >= 4, `four accounts in ${name}`);
      const errors = listErrors(program);
      expect(errors.length, errors.join('\n')).toBeLessThanOrEqual(2 * countAccounts(program));
      const summary = `${errors.length} errors in ${program.lines.length} transactions, ${countAccounts(program)} accounts`;
      await context.annotate(`${name}: ${summary}: ${[...new Set(errors)].join('; ')}`);
    }
  }
  expect(await listAllAccounts()).toEqual([]);
});
