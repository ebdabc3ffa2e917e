import { readFileSync } from 'node:fs';
import type { JsonObject } from '@lockstep/client/client';
import { isObject } from '@lockstep/contract/fields';
import type { DevPostgresql } from '@lockstep/dev-cluster/dev-postgresql';
import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import type { BenchmarkTarget, VaultRequest } from '@lockstep/test/support/targets/target';

export interface ServerProcess {
  readonly name: 'Lockstep' | 'OpenBao';
  readonly pid: number;
  readonly address: string;
  /** Only Lockstep has a gRPC API. */
  readonly grpcAddress?: string;
  readonly caFile: string;
  readonly rootToken: string;
  /** The command line of the server's own CLI. */
  readonly cli: readonly string[];
}

/** Creates what an operation needs on a server. Rows that name the same function share one call. */
export type SetUp<T> = (server: MeasuredServer, total: number) => Promise<T>;

type Fields = { readonly [name: string]: unknown };

/** Connections that fill a mount. Concurrent writes share their syncs, so that the set-up is short. */
const fillConnections = 32;
/** The first segments of the paths that the measured token may use. */
const allowedPrefixes = ['kv', 'pki', 'transit', 'ssh', 'totp', 'database', 'identity', 'auth', 'sys'];

/** The policy of the measured token. */
export const policyName = 'operations';

/** A running server, with the token that sends the measured requests, and the means to set those up. */
export class MeasuredServer {
  readonly process: ServerProcess;
  readonly ca: string;
  /** Starts the PostgreSQL server that both servers share, unless it is running. */
  readonly getPostgresql: () => Promise<DevPostgresql>;
  token = '';
  readonly #results = new Map<SetUp<unknown>, Promise<unknown>>();

  private constructor(process: ServerProcess, getPostgresql: () => Promise<DevPostgresql>) {
    this.process = process;
    this.ca = readFileSync(process.caFile, 'utf8');
    this.getPostgresql = getPostgresql;
  }

  static async open(process: ServerProcess, getPostgresql: () => Promise<DevPostgresql>): Promise<MeasuredServer> {
    const server = new MeasuredServer(process, getPostgresql);
    const capabilities = JSON.stringify(['create', 'read', 'update', 'patch', 'delete', 'list']);
    const policy = allowedPrefixes.map((prefix) => `path "${prefix}*" { capabilities = ${capabilities} }`).join('\n');
    await server.write(`sys/policies/acl/${policyName}`, { policy });
    const auth = await server.write('auth/token/create', { policies: [policyName], ttl: '24h' });
    server.token = getText(auth, 'client_token');
    return server;
  }

  /** Calls `setUp`, unless it has been called for this server, and returns its result. */
  provide<T>(setUp: SetUp<T>, total = 0): Promise<T> {
    const result = this.#results.get(setUp) ?? setUp(this, total);
    this.#results.set(setUp, result);
    // The map holds each function's own result.
    return result as Promise<T>;
  }

  /** Sends a request with the root token. Returns the response's `auth` or `data`, or else its whole body. */
  async request(method: VaultRequest['method'], path: string, data?: JsonObject): Promise<Fields> {
    return await this.withAdmin((admin) => admin.request(method, path, data));
  }

  async write(path: string, data: JsonObject = {}): Promise<Fields> {
    return await this.request('POST', path, data);
  }

  /** Calls `create` for each number below `count`, concurrently. Returns the results in that order. */
  async fill<T>(count: number, create: (admin: AdminClient, n: number) => Promise<T>): Promise<readonly T[]> {
    const results: T[] = [];
    const numbers = Array.from({ length: count }).keys();
    const work = async (admin: AdminClient): Promise<void> => {
      for (const n of numbers) results[n] = await create(admin, n);
    };
    await Promise.all(Array.from({ length: Math.min(count, fillConnections) }, () => this.withAdmin(work)));
    return results;
  }

  /** Opens a connection for each use, because a server closes an idle one. */
  async withAdmin<T>(use: (admin: AdminClient) => Promise<T>, token: string = this.process.rootToken): Promise<T> {
    const { name, address } = this.process;
    const target: BenchmarkTarget = { name, addresses: [address], ca: this.ca, token };
    const admin = await AdminClient.open(target);
    try {
      return await use(admin);
    } finally {
      admin.close();
    }
  }
}

/** Returns the string at a path of field names. Throws if there is none. */
export function getText(fields: Fields, ...path: readonly string[]): string {
  const value = path.reduce<unknown>((parent, name) => (isObject(parent) ? parent[name] : undefined), fields);
  if (typeof value !== 'string') throw new Error(`the response has no ${path.join('.')}`);
  return value;
}
