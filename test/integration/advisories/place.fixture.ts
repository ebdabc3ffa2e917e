import { randomBytes } from 'node:crypto';
import { isObject } from '@lockstep/contract/fields';
import { type AdminAnswer, type AdminCall, adminCall } from '@lockstep/dev-cluster/admin-call';
import type { DevCluster, DevNode } from '@lockstep/dev-cluster/dev-cluster';

type Body = { readonly [name: string]: unknown };
type Asked = Pick<AdminCall, 'body' | 'headers' | 'localAddress' | 'withinMs'> & {
  /** Root's unless given; '' is none. */
  readonly token?: string;
};

/** One node, to which everything of a trial is said. */
export interface Place {
  readonly ask: (method: string, path: string, asked?: Asked) => Promise<AdminAnswer>;
  readonly status: (method: string, path: string, asked?: Asked) => Promise<number>;
  /** The answer's `data`, or its `auth`; rejects where it was refused. */
  readonly must: (method: string, path: string, body?: Body, token?: string) => Promise<Body>;
  /** For a name that no trial before has used. */
  readonly fresh: (name: string) => string;
  /** Ends the node that leads as a power cut would. What it resolves to starts it again. */
  readonly killLeader: () => Promise<() => Promise<void>>;
}

/** What goes wrong elsewhere: what must come of it here, in order. */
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
