import { type AuthenticatedClient, createAuthenticatedClient, openClient, type TypedMethods } from '@lockstep/client';

export function requireEnv(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`set the environment variable ${name}`);
  return value;
}

const cluster = openClient({
  addresses: requireEnv('LOCKSTEP_GRPC_ADDRS').split(','),
  caFile: requireEnv('VAULT_CACERT'),
});

/** Logs in with AppRole on first use, and again before each token expires. */
export const lockstep: AuthenticatedClient & TypedMethods = createAuthenticatedClient(cluster, {
  path: 'auth/approle/login',
  data: () => ({ role_id: requireEnv('ROLE_ID'), secret_id: requireEnv('SECRET_ID') }),
});

/** Revokes the service's tokens, and closes the connections to the cluster. */
export async function disconnect(): Promise<void> {
  await lockstep.logOut();
  cluster.close();
}
