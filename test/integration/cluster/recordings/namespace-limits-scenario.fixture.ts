import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

/** Records the quota and access settings of a namespace, and writes that count toward its usage. */
export async function runNamespaceLimitsScenario(send: (request: RecordedRequest) => Promise<unknown>): Promise<void> {
  const write = (path: string, data: { readonly [name: string]: unknown } = {}): Promise<unknown> =>
    send({ operation: 'write', path, data });
  await write('sys/namespaces/limited');
  await write('limited/sys/namespaces/dev');
  await write('sys/config/namespace-access', { denied_addresses: ['127.0.0.9'] });
  for (const path of ['limited', 'limited/dev']) {
    await write(`sys/quotas/namespace/${path}`, { max_mounts: 2, max_storage_bytes: 100_000 });
    await write(`sys/config/namespace-access/${path}`, { allowed_addresses: ['127.0.0.1:5432'], plugins: ['ledger'] });
  }
  for (const path of ['sys/quotas/namespace', 'sys/config/namespace-access'])
    await send({ operation: 'delete', path: `${path}/limited/dev` });
  await write('limited/dev/sys/mounts/kv', { type: 'kv' });
  await write('sys/quotas/rate-limit/limited', { path: 'limited/', rate: 100_000, inheritable: true });
  await write('limited/dev/kv/counted', { value: 'recorded' });
  await write('limited/dev/auth/token/roles/web');
  await write('limited/dev/auth/token/create', { policies: ['default'] });
  await write('sys/quotas/namespace-defaults', { max_tokens: 100 });
  await write('sys/namespaces/defaulted');
  await send({ operation: 'delete', path: 'sys/quotas/namespace-defaults' });
}

export const namespaceLimitsVerificationRequests: readonly RecordedRequest[] = [
  'sys/quotas/rate-limit/limited',
  'sys/quotas/namespace/defaulted',
  'sys/quotas/namespace/limited',
  'sys/quotas/namespace/limited/dev',
  'sys/config/namespace-access/limited/dev',
].map((path): RecordedRequest => ({ operation: 'read', path }));
