import type { JsonObject } from '@lockstep/contract/json';
import type { RecordedRequest } from '../../../support/recorded-node.fixture.ts';

type SendRequest = (request: RecordedRequest) => Promise<{ readonly data?: JsonObject }>;

/** Produces every fact type of the transit, SSH, TOTP and KV version 1 engines. */
export async function runSecretsEnginesScenario(send: SendRequest): Promise<void> {
  const write = async (path: string, data: { readonly [name: string]: unknown } = {}): Promise<JsonObject> =>
    (await send({ operation: 'write', path, data })).data ?? {};
  const remove = (path: string): Promise<unknown> => send({ operation: 'delete', path });
  for (const type of ['transit', 'ssh', 'totp']) await write(`sys/mounts/${type}`, { type });
  await write('sys/mounts/plain', { type: 'kv' });
  await write('plain/app/db', { password: 'first' });
  await write('plain/app/db', { password: 'second' });

  const exportOptions = { exportable: true, allow_plaintext_backup: true };
  for (const name of ['app', 'gone']) await write(`transit/keys/${name}`, { ...exportOptions, derived: true });
  await write('transit/keys/signer', { type: 'ecdsa-p256', auto_rotate_period: '24h' });
  await write('transit/keys/app/rotate');
  await write('transit/keys/gone/config', { deletion_allowed: true });
  await remove('transit/keys/gone');
  await write('transit/config/keys', { disable_upsert: true });
  await send({ operation: 'read', path: 'transit/wrapping_key' });

  await write('ssh/config/ca', { key_type: 'ed25519' });
  await write('ssh/issuers/import/second', { key_type: 'ed25519' });
  await write('ssh/issuers/import/gone', { key_type: 'ed25519' });
  await write('ssh/issuer/second', { issuer_name: 'renamed' });
  await write('ssh/config/issuers', { default: 'renamed' });
  await remove('ssh/issuer/gone');
  const userRole = {
    key_type: 'ca',
    allow_user_certificates: true,
    allowed_users: 'ada',
    allowed_user_key_lengths: { rsa: 3072 },
  };
  for (const role of ['people', 'gone'])
    await write(`ssh/roles/${role}`, { ...userRole, default_extensions: { 'permit-pty': '' } });
  await remove('ssh/roles/gone');
  await write('ssh/roles/hosts', { key_type: 'otp', default_user: 'ada', cidr_list: '10.0.0.0/8' });
  await write('ssh/config/zeroaddress', { roles: 'hosts' });
  const { key: otp } = await write('ssh/creds/hosts', { ip: '10.0.0.1' });
  await write('ssh/verify', { otp });

  for (const name of ['ada', 'gone']) await write(`totp/keys/${name}`, { key: 'JBSWY3DPEHPK3PXP', issuer: 'Recorded' });
  await remove('totp/keys/gone');
  const shown = await send({ operation: 'read', path: 'totp/code/ada' });
  await write('totp/code/ada', { code: shown.data?.['code'] });
  await write('totp/code/ada', { code: 'wrong!' });
}

/**
 * Read requests for the backward compatibility test. After replaying an old Raft log, a node must return the recorded
 * responses.
 */
export const secretsScenarioVerificationRequests: readonly RecordedRequest[] = [
  'plain/app/db',
  'transit/keys/app',
  'transit/keys/signer',
  'transit/export/encryption-key/app',
  'transit/config/keys',
  'transit/wrapping_key',
  'ssh/config/ca',
  'ssh/issuer/renamed',
  'ssh/roles/people',
  'ssh/config/zeroaddress',
  'totp/keys/ada',
].map((path): RecordedRequest => ({ operation: 'read', path }));
