import { randomBytes } from 'node:crypto';
import { isObject } from '@lockstep/contract/fields';
import { type AdminResponse, type AdminRequest, sendAdminRequest } from '@lockstep/dev-cluster/admin-call';
import type { TestCluster } from '../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../support/cluster/test-node.ts';
import { waitTimeoutMs } from '../../support/wait.ts';

type Body = { readonly [name: string]: unknown };
type RequestOptions = Pick<AdminRequest, 'body' | 'headers' | 'localAddress' | 'withinMs'> & {
  /** Client token. Defaults to the root token; an empty string sends no token. */
  readonly token?: string;
};

/** Client for the node that an advisory test runs against. */
export interface AdvisoryTestClient {
  readonly request: (method: string, path: string, options?: RequestOptions) => Promise<AdminResponse>;
  readonly status: (method: string, path: string, options?: RequestOptions) => Promise<number>;
  /** Sends a request and returns the response's `auth`, or else its `data`. Rejects on an error status. */
  readonly requestOk: (method: string, path: string, body?: Body, token?: string) => Promise<Body>;
  /** Appends a random suffix so that names do not collide between tests. */
  readonly uniqueName: (name: string) => string;
  /** Kills the leader with SIGKILL and returns a function that restarts it. */
  readonly killLeader: () => Promise<() => Promise<void>>;
}

/** A regression test for a security advisory. `run` must return `expected`. */
export interface AdvisoryTestCase {
  readonly name: string;
  /** Whether no other case may run meanwhile, because this one measures time, counts all tokens or kills a node. */
  readonly isExclusive?: boolean;
  readonly run: (target: AdvisoryTestClient) => Promise<readonly unknown[]>;
  readonly expected: readonly unknown[];
}

export function createAdvisoryTestClient(cluster: TestCluster, node: TestNode): AdvisoryTestClient {
  const request: AdvisoryTestClient['request'] = async (
    method,
    path,
    { token = cluster.rootToken, ...options } = {},
  ) => {
    const credentials = token === '' ? {} : { token };
    return await sendAdminRequest({
      address: node.http,
      caFile: cluster.caFile,
      method,
      path,
      withinMs: waitTimeoutMs,
      ...credentials,
      ...options,
    });
  };
  return {
    request,
    status: async (...options) => (await request(...options)).status,
    requestOk: async (method, path, body, token) => {
      const response = await request(method, path, { ...(body && { body }), ...(token !== undefined && { token }) });
      if (response.status > 204) throw new Error(`${method} ${path}: ${response.status} ${response.text}`);
      const { data, auth } = response.body;
      return isObject(auth) ? auth : isObject(data) ? data : {};
    },
    uniqueName: (name) => `${name}-${randomBytes(4).toString('hex')}`,
    killLeader: async () => {
      const leader = await cluster.waitForLeader();
      await leader.process.kill();
      return async () => {
        await leader.open();
        await leader.waitUntilReady();
      };
    },
  };
}
