import { setTimeout } from 'node:timers/promises';
import type { ManagedNode } from '@lockstep/server/managed-node';
import type { DynamicMembershipConfig } from '@lockstep/server/node/config/config';
import { type ApiClient, createApiClient } from '../../connection/api.ts';
import { resolveClientSettings } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { pollIntervalMs } from './limits.ts';
import type { NodeFolder } from './node-folder.ts';

/** The node that `lockstep up` runs in this process. */
export interface NodeSession {
  readonly terminal: Terminal;
  readonly folder: NodeFolder;
  readonly config: DynamicMembershipConfig;
  readonly node: ManagedNode;
}

/** Returns a client for the node. It verifies the node, because another user can take the port during a shutdown. */
export async function connect({ terminal, folder, config, node }: NodeSession, token?: string): Promise<ApiClient> {
  // Under this name, a listener presents a certificate of the cluster CA even if it has one of the user's own.
  const { joinTlsServerName } = await import('@lockstep/server/features/cluster/members/join-context');
  const serverName = config.http.tls === 'node-certificate' ? undefined : joinTlsServerName;
  const settings = resolveClientSettings(
    { address: node.localUrl, caCert: folder.ca, ignoresStoredToken: true },
    { ...terminal, environment: {} },
  );
  return createApiClient({ ...settings, serverName, isPinned: true }).withToken(token);
}

/** Runs a task with a root token that never leaves this process, and then revokes the token. */
export async function withRootToken<T>(session: NodeSession, task: (api: ApiClient) => Promise<T>): Promise<T> {
  const api = await connect(session, (await session.node.createRootToken()).revealText());
  try {
    return await task(api);
  } finally {
    // A restore has already removed the token. After any other failure, it expires.
    await api.call('write', 'auth/token/revoke-self').catch(() => undefined);
  }
}

/** Polls a condition. Returns false if it does not hold within the time. */
export async function waitFor(condition: () => boolean | Promise<boolean>, timeoutMs: number): Promise<boolean> {
  for (
    const deadlineMs = performance.now() + timeoutMs;
    performance.now() < deadlineMs;
    await setTimeout(pollIntervalMs)
  )
    if (await condition()) return true;
  return false;
}
