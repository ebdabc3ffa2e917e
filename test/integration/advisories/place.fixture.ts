import { randomBytes } from 'node:crypto';
import { isObject } from '@lockstep/contract/fields';
import { type AdminAnswer, type AdminCall, adminCall } from '@lockstep/dev-cluster/admin-call';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

type Body = { readonly [name: string]: unknown };
type Asked = Pick<AdminCall, 'body' | 'headers' | 'localAddress' | 'withinMs'> & {
  /** Client token. Defaults to the root token; an empty string sends no token. */
  readonly token?: string;
};

/** Client for the node that an advisory test runs against. */
export interface Place {
  readonly ask: (method: string, path: string, asked?: Asked) => Promise<AdminAnswer>;
  readonly status: (method: string, path: string, asked?: Asked) => Promise<number>;
  /** Sends a request and returns the response's `auth`, or else its `data`. Rejects on an error status. */
  readonly must: (method: string, path: string, body?: Body, token?: string) => Promise<Body>;
  /** Appends a random suffix so that names do not collide between tests. */
  readonly fresh: (name: string) => string;
  /** Kills the leader with SIGKILL and returns a function that restarts it. */
  readonly killLeader: () => Promise<() => Promise<void>>;
}

/** A regression test for a security advisory. `run` must return `expected`. */
export interface Advisory {
  readonly name: string;
  readonly outcome: (place: Place) => Promise<readonly unknown[]>;
  readonly expected: readonly unknown[];
}

export function placeAt(cluster: DevCluster, node: DevNode): Place {
  const ask: Place['ask'] = async (method, path, { token = cluster.rootToken, ...asked } = {}) => {
    const given = token === '' ? {} : { token };
    return await adminCall({ address: node.http, caFile: cluster.files.caFile, method, path, ...given, ...asked });
  };
  return {
    ask,
    status: async (...asked) => (await ask(...asked)).status,
    must: async (method, path, body, token) => {
      const answer = await ask(method, path, { ...(body && { body }), ...(token !== undefined && { token }) });
      if (answer.status > 204) throw new Error(`${method} ${path}: ${answer.status} ${answer.text}`);
      const { data, auth } = answer.body;
      return isObject(auth) ? auth : isObject(data) ? data : {};
    },
    fresh: (name) => `${name}-${randomBytes(4).toString('hex')}`,
    killLeader: async () => {
      const leader = await cluster.waitForLeader();
      await leader.process.kill();
      return async () => {
        leader.process.start({ nodeArguments: cluster.nodeArguments });
        await cluster.waitUntilReady(leader);
      };
    },
  };
}
