import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { parseConfig, section } from '../../config-reader.ts';
import { type Environment, sealsSchema } from './seal-config.ts';

const directory = mkdtempSync(join(tmpdir(), 'lockstep-seal-config-'));
const file = join(directory, 'node.json');
writeFileSync(file, '{}');
afterAll(() => rmSync(directory, { recursive: true }));

const read = (seal: unknown, env: Environment = {}): readonly object[] =>
  parseConfig(
    section({ seal: sealsSchema({ file, env, isDev: false, dataDirectory: join(directory, 'data') }) }),
    seal === undefined ? {} : { seal },
    file,
  ).seal.map(({ type, settings }) => ({
    type,
    ...settings,
  }));

describe('the seals of a node', () => {
  test('are none where nobody names one: operators unseal by shares', () => {
    expect(read(undefined)).toEqual([]);
    expect(read({ type: 'shamir' })).toEqual([]);
  });

  test("are named by the variables that Vault's users have set", () => {
    const env = { VAULT_SEAL_TYPE: 'awskms', VAULT_AWSKMS_SEAL_KEY_ID: 'alias/unseal', AWS_REGION: 'eu-central-1' };
    expect(read(undefined, env)).toMatchObject([{ type: 'awskms', kmsKeyId: 'alias/unseal', region: 'eu-central-1' }]);
    const azure = {
      VAULT_AZUREKEYVAULT_VAULT_NAME: 'v',
      VAULT_AZUREKEYVAULT_KEY_NAME: 'k',
      AZURE_TENANT_ID: 't',
      AZURE_CLIENT_ID: 'c',
      AZURE_CLIENT_SECRET: 'canary',
    };
    const [found] = read({ type: 'azurekeyvault' }, azure);
    expect(found).toMatchObject({ vaultUrl: 'https://v.vault.azure.net', keyName: 'k', tenantId: 't', clientId: 'c' });
    expect(JSON.stringify(found)).not.toContain('canary');
  });

  test('come before the environment, and may be several of one type', () => {
    const seals = [
      { type: 'awskms', name: 'frankfurt', region: 'eu-central-1', kms_key_id: 'a' },
      { type: 'awskms', name: 'dublin', region: 'eu-west-1', kms_key_id: 'b' },
      { type: 'transit', address: 'https://other:8200', token: 't', key_name: 'k' },
    ];
    expect(read(seals, { AWS_REGION: 'us-east-1', VAULT_AWSKMS_SEAL_KEY_ID: 'c' })).toMatchObject([
      { name: 'frankfurt', region: 'eu-central-1', kmsKeyId: 'a' },
      { name: 'dublin', region: 'eu-west-1', kmsKeyId: 'b' },
      { name: 'transit', mountPath: 'transit/' },
    ]);
  });

  test.each([
    [{ type: 'pkcs11' }, /seal\.type must be shamir, awskms/],
    [{ type: 'awskms' }, /seal\.kms_key_id must be given, here or by the environment's VAULT_AWSKMS_SEAL_KEY_ID/],
    [{ type: 'awskms', kms_key_id: 'a', access_key: 'b' }, /access_key and secret_key must be given both, or neither/],
    [{ type: 'awskms', kms_key_id: 'a', disabled: true }, /unknown keys: disabled/],
    [{ type: 'static', key_file: 'data/k' }, /seal.key_file must not lie in the data directory/],
    [{ type: 'static', key_file: 'data/..key' }, /seal.key_file must not lie in the data directory/],
    [[], /must be one, or a list of 1 to 8/],
    [
      [
        { type: 'awskms', kms_key_id: 'a' },
        { type: 'awskms', kms_key_id: 'b' },
      ],
      /must have a different name in each/,
    ],
  ])('%j is refused', (seal, message) => {
    expect(() => read(seal)).toThrow(message);
  });
});
