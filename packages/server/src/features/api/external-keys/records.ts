// The fields and lookups that the routes of configs, keys and grants share.
import type { Call, Decision } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldSpec, textField } from '@lockstep/contract/fields';
import type { ReadableState } from '@lockstep/contract/state';
import {
  externalKeyConfigPrefix,
  externalKeyNamePattern,
  readExternalKeyConfig,
} from '@lockstep/engine-system/external-keys';
import type { ExternalKeyConfig, ExternalKeyRecord, SystemFact } from '@lockstep/engine-system/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { configsMax } from './limits.ts';

export const configPath = 'external-keys/configs/:config';

export const configField: FieldSpec<string> = textField({
  description: 'Name of the config',
  required: true,
  max: 128,
});
export const verifyField: FieldSpec<boolean> = booleanField({
  description: 'Try the settings before storing them',
  default: true,
});

export function requireValidName(field: string, name: string): void {
  if (!externalKeyNamePattern.test(name))
    throw fieldError(field, 'must have only letters, digits and underscores, with dots or dashes between them');
}

export async function listConfigNames(state: ReadableState): Promise<readonly string[]> {
  // Concurrent requests can create a few configs beyond the limit.
  const keys = await state.keys({ prefix: externalKeyConfigPrefix, limit: 32 * configsMax });
  return keys.map((key) => key.slice(externalKeyConfigPrefix.length));
}

/** As in OpenBao, a missing config or key has the status 400. */
export function requireConfig({ state }: Call, name: string): ExternalKeyConfig {
  const config = readExternalKeyConfig(state, name);
  if (config === undefined) throw new LockstepError('invalid-input', `config "${name}" not found`);
  return config;
}

export function requireKey(config: ExternalKeyConfig, name: string): ExternalKeyRecord {
  const key = config.keys.find((stored) => stored.name === name);
  if (key === undefined) throw new LockstepError('invalid-input', `key "${name}" not found`);
  return key;
}

/** Returns the current paths of the mounts to which a key is granted. */
export function listGrants(state: ReadableState, { grants }: ExternalKeyRecord): readonly string[] {
  const { byId } = readMountTable(state);
  return grants.flatMap((id) => byId.get(id)?.path ?? []).toSorted();
}

/** @param change - What would make the key unusable, such as `deleted`. */
export function requireNoGrants(
  { state }: Call,
  config: ExternalKeyConfig,
  key: ExternalKeyRecord,
  change: string,
): void {
  const paths = listGrants(state, key);
  if (paths.length > 0)
    throw new LockstepError(
      'failed-precondition',
      `external key "${config.name}:${key.name}" cannot be ${change} while it is granted to ${paths.join(', ')}; delete its grants first`,
    );
}

export function storeConfig(config: ExternalKeyConfig): Decision<SystemFact> {
  return { facts: [{ ...config, type: 'externalKeyConfigStored' }], reply: {} };
}

export function storeKey(config: ExternalKeyConfig, key: ExternalKeyRecord): Decision<SystemFact> {
  return storeConfig({ ...config, keys: [...config.keys.filter(({ name }) => name !== key.name), key] });
}

export function replyWithNames(names: readonly string[]): Decision<SystemFact> {
  if (names.length === 0) throw new LockstepError('not-found', '');
  return { reply: { data: { keys: names.toSorted() } } };
}
