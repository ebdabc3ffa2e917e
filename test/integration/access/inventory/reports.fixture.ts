import type { ImpactReport, PathReport, ProposedChange, TightenReport } from '@lockstep/reports/access-reports';
import type { JsonFields, TestClient } from '../../../support/test-client.ts';

/** A token, with a client that sends it. */
export interface Session {
  readonly api: TestClient;
  readonly token: string;
  readonly entityId: string;
  readonly accessor: string;
}

export const rule = (path: string, ...capabilities: string[]): string =>
  `path "${path}" { capabilities = ${JSON.stringify(capabilities)} }\n`;

/** Creates a namespace with AppRole, and with the secrets in a KV version 2 mount at `kv`. */
export async function createChildNamespace(
  parent: TestClient,
  name: string,
  ...secrets: string[]
): Promise<TestClient> {
  await parent.write(`sys/namespaces/${name}`);
  const child = parent.with({ pathPrefix: `${parent.pathPrefix}${name}/` });
  await child.write('sys/mounts/kv', { type: 'kv-v2' });
  await child.write('sys/auth/approle', { type: 'approle' });
  for (const secret of secrets) await child.write(`kv/data/${secret}`, { data: { key: 'value' } });
  return child;
}

export async function writePolicy(api: TestClient, name: string, ...rules: string[]): Promise<void> {
  await api.write(`sys/policies/acl/${name}`, { policy: rules.join('') });
}

/** Creates an AppRole, and logs in with it. */
export async function addWorkload(api: TestClient, name: string, ...policies: string[]): Promise<Session> {
  const binding = { role_id: `id-of-${name}`, bind_secret_id: false, secret_id_bound_cidrs: ['127.0.0.0/8'] };
  await api.write(`auth/approle/role/${name}`, { ...binding, token_policies: policies });
  return await logInWorkload(api, name);
}

export function logInWorkload(api: TestClient, name: string): Promise<Session> {
  return obtainSession(api, 'auth/approle/login', { role_id: `id-of-${name}` });
}

/** Logs in or creates a token. */
export async function obtainSession(api: TestClient, path: string, body: JsonFields): Promise<Session> {
  const auth = await api.write<Record<'client_token' | 'entity_id' | 'accessor', string>>(path, body, 'auth');
  return {
    api: api.with({ token: auth.client_token }),
    token: auth.client_token,
    entityId: auth.entity_id,
    accessor: auth.accessor,
  };
}

export function reportPath(api: TestClient, path: string): Promise<PathReport> {
  return api.read(`sys/access/path?path=${path}`);
}

export function reportImpact(api: TestClient, ...changes: ProposedChange[]): Promise<ImpactReport> {
  return api.write('sys/access/impact', { changes, limit: 1_000 });
}

export function reportTighten(api: TestClient, policy: string): Promise<TightenReport> {
  return api.read(`sys/access/tighten?policy=${policy}`);
}
