import { AdminClient } from '@lockstep/test/support/targets/admin-client';
import type { BenchmarkTarget } from '@lockstep/test/support/targets/target';
import type { RequestFactory } from '../vault/scenarios.ts';

const ttl = '30s';

/** Enables three mounts, and returns requests for tokens, leases and certificates in equal parts. Each lasts 30 s. */
export async function setUpExpiringCredentials(target: BenchmarkTarget): Promise<RequestFactory> {
  const { token } = target;
  const admin = await AdminClient.open(target);
  try {
    const key = { key_type: 'ec', key_bits: 256 };
    await admin.request('POST', 'sys/mounts/pki', { type: 'pki' });
    await admin.request('POST', 'pki/root/generate/internal', { common_name: 'Root', ttl: '720h', ...key });
    await admin.request('POST', 'pki/roles/churn', { allow_any_name: true, ttl, ...key });
    const tidy = { enabled: true, tidy_cert_store: true, interval_duration: '60s', safety_buffer: '1s' };
    await admin.request('POST', 'pki/config/auto-tidy', tidy);
    await admin.request('POST', 'sys/mounts/ssh', { type: 'ssh', config: { default_lease_ttl: ttl } });
    await admin.request('POST', 'ssh/roles/churn', { key_type: 'otp', default_user: 'web', cidr_list: '127.0.0.0/8' });
    await admin.request('POST', 'sys/auth/churn', { type: 'approle' });
    await admin.request('POST', 'auth/churn/role/churn', { token_ttl: ttl });
    const role_id = await admin.requestField('role_id', 'GET', 'auth/churn/role/churn/role-id');
    const secret_id = await admin.requestField('secret_id', 'POST', 'auth/churn/role/churn/secret-id');
    return (n) => {
      if (n % 3 === 0) return { method: 'POST', path: 'auth/churn/login', data: { role_id, secret_id }, token: '' };
      if (n % 3 === 1) return { method: 'POST', path: 'ssh/creds/churn', data: { ip: '127.0.0.1' }, token };
      return { method: 'POST', path: 'pki/issue/churn', data: { common_name: `n${n}.test` }, token };
    };
  } finally {
    admin.close();
  }
}
