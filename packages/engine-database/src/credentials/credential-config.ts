import { LockstepError } from '@lockstep/contract/errors';
import type { JsonObject } from '@lockstep/contract/json';
import type { CredentialType } from '@lockstep/database-plugin/database';
import type { Setting } from '../facts.generated.ts';
import { parseIssuerSettings } from './client-certificate.ts';
import { checkUsernameTemplate } from './username.ts';

const settingsByType: { readonly [type in CredentialType]: readonly string[] } = {
  password: ['password_policy'],
  rsa_private_key: ['key_bits', 'format'],
  client_certificate: ['common_name_template', 'ca_cert', 'ca_private_key', 'key_type', 'key_bits', 'signature_bits'],
};

/** Validates a role's `credential_type` and `credential_config`, and applies defaults. */
export function parseCredentialConfig(
  type: string,
  config: { readonly [name: string]: string },
): { readonly type: CredentialType; readonly settings: readonly Setting[] } {
  if (type !== 'password' && type !== 'rsa_private_key' && type !== 'client_certificate')
    throw new LockstepError('invalid-input', `invalid credential_type "${type}"`);
  const refuse = (rule: string): never => {
    throw new LockstepError('invalid-input', `credential_config validation failed: ${rule}`);
  };
  for (const name of Object.keys(config))
    if (!settingsByType[type].includes(name))
      refuse(`${type} does not support "${name}"; valid settings: ${settingsByType[type].join(', ')}`);
  if (type === 'client_certificate') {
    const settings = toSettings(config);
    parseIssuerSettings(settings);
    if (config['common_name_template']) checkUsernameTemplate(config['common_name_template']);
    return { type, settings };
  }
  if (type === 'password') return { type, settings: toSettings(config) };
  const { key_bits: bits = '2048', format = 'pkcs8' } = config;
  if (!['2048', '3072', '4096'].includes(bits)) refuse(`invalid key_bits: ${bits}`);
  if (format !== 'pkcs8') refuse(`invalid format: ${format}`);
  return { type, settings: toSettings({ format, key_bits: bits }) };
}

function toSettings(settings: { readonly [name: string]: string }): readonly Setting[] {
  return Object.entries(settings).map(([name, value]) => ({ name, value }));
}

/** Formats `credential_config` as Vault does: bit sizes as numbers, no private key, and omitted if empty. */
export function formatCredentialConfig(settings: readonly Setting[]): JsonObject {
  if (settings.length === 0) return {};
  const visible = settings.filter(({ name }) => name !== 'ca_private_key');
  return {
    credential_config: Object.fromEntries(
      visible.map(({ name, value }) => [name, name.endsWith('_bits') ? Number(value) : value]),
    ),
  };
}
