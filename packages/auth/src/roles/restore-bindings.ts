// The restore rule of the auth methods that store no credential. Their roles and configurations say who may log in, so
// those bindings take the place of a password: a restore admits no client that the running cluster refuses.
import { isDeepStrictEqual } from 'node:util';
import type { Call, Reply } from '@lockstep/contract/engine';
import type { JsonObject } from '@lockstep/contract/json';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import type { MountRestore } from '@lockstep/contract/restore-rule';
import { scanKeys } from '@lockstep/contract/scan-keys';
import { emptyValue, type ReadableState } from '@lockstep/contract/state';
import type { UnsafeSettingRule } from '@lockstep/contract/unsafe-setting';
import { rolePrefix, roleStorageKey } from './role-name.ts';
import { readRoleUid } from './store-role.ts';

/** Reports whether a field's current value admits every client that its value in the snapshot admits. */
type Comparison<T> = (current: T, saved: T) => boolean;

export interface BindingRule<R, Fact> {
  readonly decode: (bytes: Uint8Array) => R;
  /** Returns the fact that stores a record. */
  readonly toFact: (record: R) => Fact;
  /** The fields that say who may log in. */
  readonly bindings: { readonly [Field in keyof R]?: Comparison<R[Field]> };
}

export const isSame = <T>(current: T, saved: T): boolean => isDeepStrictEqual(current, saved);

export const includesAll = (current: readonly string[], saved: readonly string[]): boolean =>
  saved.every((item) => current.includes(item));

/** Compares lists of which an empty one admits everyone. */
export const allowsAll = (current: readonly string[], saved: readonly string[]): boolean =>
  current.length === 0 || (saved.length > 0 && includesAll(current, saved));

/** Compares texts of which an empty one admits everyone. */
export const allowsSame = (current: string, saved: string): boolean => current === '' || current === saved;

const configKey = 'config';
const suspensionPrefix = 'suspended/';

/**
 * Suspends the roles that were deleted after the snapshot, and keeps the bindings that were narrowed or replaced.
 *
 * @param folder - The start of a role's API path.
 */
export async function restoreRoles<R extends { readonly name: string }, Fact>(
  restore: MountRestore<Call, Fact>,
  folder: string,
  rule: BindingRule<R, Fact>,
): Promise<void> {
  for await (const key of scanKeys(restore.saved, rolePrefix)) {
    const name = key.slice(rolePrefix.length);
    if (restore.isServiceRole(name)) continue;
    if (readRoleUid(restore.current, name) !== readRoleUid(restore.saved, name)) await restore.endBatchTokens(name);
    if (isAdmitting(restore.current, key)) await keepBindings(restore, { key, path: folder + name }, rule);
    else await suspendRole(restore, name, folder);
  }
}

/** Keeps the bindings and passwords of a method's `config`. If its mount was disabled, the roles are suspended. */
export function restoreConfig<R, Fact>(restore: MountRestore<Call, Fact>, rule: BindingRule<R, Fact>): Promise<void> {
  return keepBindings(restore, { key: configKey, path: configKey }, rule);
}

/** Like {@link restoreConfig}, for a method without roles. It suspends the `config` of a mount that was disabled. */
export async function restoreSoleConfig<R, Fact>(
  restore: MountRestore<Call, Fact>,
  rule: BindingRule<R, Fact>,
): Promise<void> {
  if (isAdmitting(restore.current, configKey)) await restoreConfig(restore, rule);
  else if (restore.saved.get(configKey) !== undefined) await suspend(restore, configKey, configKey);
}

/** Keeps the current record, with the snapshot's token settings, unless it admits everyone whom the snapshot's does. */
export async function keepBindings<R, Fact>(
  restore: MountRestore<Call, Fact>,
  { key, path }: { readonly key: string; readonly path: string },
  { decode, toFact, bindings }: BindingRule<R, Fact>,
): Promise<void> {
  const savedBytes = restore.saved.get(key);
  const currentBytes = restore.current.get(key);
  if (savedBytes === undefined || currentBytes === undefined) return;
  const saved = decode(savedBytes);
  const current = decode(currentBytes);
  let admitsSaved = true;
  for (const field in bindings) admitsSaved &&= bindings[field]?.(current[field], saved[field]) !== false;
  if (!admitsSaved) {
    const hasTokenSettings = typeof saved === 'object' && saved !== null && 'tokenSettings' in saved;
    await restore.record(toFact(hasTokenSettings ? { ...current, tokenSettings: saved.tokenSettings } : current));
    restore.report('kept', path);
  }
  await liftSuspension(restore, key);
}

/** Makes a role of the snapshot refuse logins until it is written again. */
export async function suspendRole<Fact>(
  restore: MountRestore<Call, Fact>,
  name: string,
  folder: string,
): Promise<void> {
  await suspend(restore, roleStorageKey(name), folder + name);
  await restore.endBatchTokens(name);
}

async function suspend<Fact>(restore: MountRestore<Call, Fact>, key: string, path: string): Promise<void> {
  await restore.write((state) => state.put(suspensionPrefix + key, emptyValue));
  restore.report('suspended', path);
}

/** Removes a suspension that an earlier restore has left in the snapshot. */
async function liftSuspension<Fact>(restore: MountRestore<Call, Fact>, key: string): Promise<void> {
  if (restore.saved.get(suspensionPrefix + key) !== undefined)
    await restore.write((state) => state.delete(suspensionPrefix + key));
}

/** Reports whether a role or configuration exists, and is not suspended. */
export function isAdmitting(state: ReadableState, key: string): boolean {
  return state.get(key) !== undefined && !isSuspended(state, key);
}

/** A later write gives the record a higher version than its suspension has. */
function isSuspended(state: ReadableState, key: string): boolean {
  const version = state.version(suspensionPrefix + key);
  return version > 0 && version > state.version(key);
}

/**
 * Refuses a login that an auth method has accepted, if a restore has suspended its role or configuration.
 *
 * @throws {LoginFailedError} `denied`.
 */
export function requireUnsuspended({ state, mount }: Pick<Call, 'state' | 'mount'>, role: string): void {
  const untracked = ignoreConflicts(state, 'only a restore suspends a record');
  const key = [configKey, roleStorageKey(role)].find((one) => isSuspended(untracked, one));
  if (key === undefined) return;
  const subject = key === configKey ? `${mount.path}config` : `role "${role}"`;
  const message = `${subject} was deleted, and a restore has brought it back; to allow logins, an administrator must write it again`;
  throw new LoginFailedError('denied', message, message);
}

/** Returns the reply to a read of a role. It has `suspended` only while that is true, because Vault lacks the field. */
export function replyWithRole(
  { state }: Pick<Call, 'state'>,
  name: string,
  data: JsonObject,
): { readonly reply: Reply } {
  return replyWithRecord(state, roleStorageKey(name), data);
}

/** Like {@link replyWithRole}, for the `config` of a method without roles. */
export function replyWithSoleConfig({ state }: Pick<Call, 'state'>, data: JsonObject): { readonly reply: Reply } {
  return replyWithRecord(state, configKey, data);
}

function replyWithRecord(state: ReadableState, key: string, data: JsonObject): { readonly reply: Reply } {
  return { reply: { data: isSuspended(state, key) ? { ...data, suspended: true } : data } };
}

/**
 * Lists suspended roles for `lockstep doctor`.
 *
 * @param folder - The start of a role's API path.
 */
export function createSuspendedRolesRule(folder: string): UnsafeSettingRule {
  return createSuspensionRule(rolePrefix, folder);
}

export const suspendedConfigRule: UnsafeSettingRule = createSuspensionRule(configKey, configKey);

function createSuspensionRule(keyPrefix: string, path: string): UnsafeSettingRule {
  const finding = {
    field: 'logins',
    reason: 'they are refused, because a restore has brought the record back after its deletion',
    fix: 'write the record again to allow them, or delete it',
  };
  return {
    prefix: suspensionPrefix + keyPrefix,
    path,
    find: (state, name) => {
      const key = keyPrefix + name;
      return state.get(key) !== undefined && isSuspended(state, key) ? [finding] : [];
    },
  };
}
