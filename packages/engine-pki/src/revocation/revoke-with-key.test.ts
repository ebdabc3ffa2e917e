import { createPublicKey } from 'node:crypto';
import { buildSlowDsaPrivateKey, forgePrivateKey } from '@lockstep/x509/hostile-keys.fixture';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  issue,
  type RawFields,
  getStringField,
  type TestPkiMount,
  createTestPkiMount,
  buildTestRoleFields,
} from '../pki-mount.fixture.ts';

let mount: TestPkiMount;
let leaf: RawFields;
let other: RawFields;
beforeAll(async () => {
  mount = await createTestPkiMount({ role: { key_type: 'ec' } });
  leaf = await issue(mount, { common_name: 'a.example.com' });
  other = await issue(mount, { common_name: 'b.example.com' });
});

const revoke = async (fields: RawFields): Promise<RawFields> =>
  (await mount.request('write', 'revoke-with-key', fields)).data ?? {};

describe('revoke-with-key', () => {
  test('revokes only the certificate that matches the key', async () => {
    const { serial_number, private_key } = leaf;
    await expect(revoke({ serial_number: other['serial_number'], private_key })).rejects.toThrow(
      'provided private key does not match the certificate to revoke',
    );
    expect(await revoke({ serial_number, private_key })).toMatchObject({ state: 'revoked' });
  });

  test('accepts an unstored certificate', async () => {
    await mount.request('write', 'roles/gone', buildTestRoleFields({ no_store: true, key_type: 'ec' }));
    const { certificate, private_key } = await issue(mount, { common_name: 'a.example.com' }, 'issue/gone');
    await expect(revoke({ certificate, private_key: leaf['private_key'] })).rejects.toThrow('does not match');
    expect(await revoke({ certificate, private_key })).toMatchObject({ state: 'revoked' });
  });

  test('reports an invalid key without echoing it', async () => {
    const { serial_number } = other;
    await expect(revoke({ serial_number })).rejects.toThrow('private_key is required');
    const private_key = getStringField(other, 'private_key').replace('MHc', 'MHd');
    const message = await revoke({ serial_number, private_key }).catch((error: unknown) => String(error));
    expect(message).toContain('unable to parse provided private key');
    expect(message).not.toContain(private_key.slice(40, 60));
  });
});

test.each([
  ['rsa', 2048],
  ['ec', 256],
  ['ec', 384],
  ['ec', 521],
  ['ed25519', 0],
])("rejects a forged %s %i key that carries the certificate's public half", async (key_type, key_bits) => {
  await mount.request('write', 'roles/typed', buildTestRoleFields({ key_type, key_bits }));
  const { certificate, serial_number, private_key } = await issue(
    mount,
    { common_name: 'a.example.com' },
    'issue/typed',
  );
  const forged = forgePrivateKey(createPublicKey(String(certificate)));
  await expect(revoke({ serial_number, private_key: forged })).rejects.toThrow(/not a valid key|does not match/);
  expect(await revoke({ serial_number, private_key })).toMatchObject({ state: 'revoked' });
});

test('rejects a DSA key before parsing it', async () => {
  const fields = { serial_number: other['serial_number'], private_key: buildSlowDsaPrivateKey(256) };
  await expect(revoke(fields)).rejects.toThrow('unsupported algorithm');
});
