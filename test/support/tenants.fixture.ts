// Namespaces, policies and users for tests that need callers with less access than the root token.
import { getAt } from './get-at.ts';
import type { TestClient } from './test-client.ts';

export const allCapabilities = '["create", "read", "update", "patch", "delete", "list", "scan", "subscribe", "sudo"]';
export const adminPolicy: string = `path "*" {\n capabilities = ${allCapabilities}\n subscribe_event_types = ["*"]\n}`;

/** Stores a policy, and returns a client with a new token that has it. */
export async function grantPolicy(admin: TestClient, name: string, policy: string): Promise<TestClient> {
  await admin.write(`sys/policies/acl/${name}`, { policy });
  return await admin.createToken({ policies: [name] });
}

/** Creates a child namespace with a KV mount at `kv/`, and returns the client of its administrator. */
export async function createKvTenant(parent: TestClient, name: string): Promise<TestClient> {
  const namespace = await parent.write(`sys/namespaces/${name}`, {}, 'data.path');
  const inside = parent.with({ namespace });
  await inside.write('sys/mounts/kv', { type: 'kv' });
  await inside.write('kv/secret', { owner: namespace });
  return await grantPolicy(inside, 'admin', adminPolicy);
}

/** Creates a user at `auth/userpass`, which must be enabled, and logs in. */
export async function logInNewUser(
  admin: TestClient,
  user: string,
  policies: readonly string[] = [],
): Promise<{ readonly session: TestClient; readonly entityId: string }> {
  const password = 'correct horse';
  await admin.write(`auth/userpass/users/${user}`, { password, token_policies: policies });
  const body = await admin.with({ token: '' }).send('POST', `auth/userpass/login/${user}`, { password });
  return {
    session: admin.with({ token: String(getAt(body, 'auth.client_token')) }),
    entityId: String(getAt(body, 'auth.entity_id')),
  };
}
