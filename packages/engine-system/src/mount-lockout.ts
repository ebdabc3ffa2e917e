import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, durationField, integerField, isObject, parseFields } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { type LockoutSettings, defaultLockout } from '@lockstep/contract/lockout';
import type { StoredLockoutSettings } from './facts.ts';

const fields = {
  lockout_threshold: integerField({
    description: 'Number of consecutive failed logins that triggers a lockout',
    min: 1,
    max: 2 ** 31 - 1,
  }),
  lockout_duration: durationField({ description: 'Duration of a lockout' }),
  lockout_counter_reset_duration: durationField({
    description: 'Time without a failed login after which the failure count resets',
  }),
  lockout_disable: booleanField({ description: 'Disable user lockout' }),
};

/** Parses `user_lockout_config`. Returns only the specified settings, so that the others stay unchanged. */
export function parseLockoutConfig(given: JsonObject[string]): Partial<StoredLockoutSettings> {
  if (given === undefined || given === null) return {};
  if (!isObject(given)) throw new LockstepError('invalid-input', 'user_lockout_config must be an object');
  const { values, unknown } = parseFields(fields, given);
  if (unknown.length > 0)
    throw new LockstepError('invalid-input', `user_lockout_config has no setting "${unknown[0]}"`);
  const settings = {
    lockoutThreshold: values.lockout_threshold,
    lockoutSeconds: values.lockout_duration,
    lockoutResetSeconds: values.lockout_counter_reset_duration,
    isLockoutOff: values.lockout_disable,
  };
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}

export function pickLockoutSettings(mount: StoredLockoutSettings): StoredLockoutSettings {
  const { lockoutThreshold, lockoutSeconds, lockoutResetSeconds, isLockoutOff } = mount;
  return { lockoutThreshold, lockoutSeconds, lockoutResetSeconds, isLockoutOff };
}

/** Returns the effective lockout settings, with defaults in place of zero values. */
export function resolveLockoutSettings(mount: StoredLockoutSettings): LockoutSettings {
  return {
    isOff: mount.isLockoutOff,
    threshold: mount.lockoutThreshold || defaultLockout.threshold,
    lockedMs: mount.lockoutSeconds * 1_000 || defaultLockout.lockedMs,
    resetMs: mount.lockoutResetSeconds * 1_000 || defaultLockout.resetMs,
  };
}

/** Formats lockout settings as in Vault's response. Returns undefined if none are set. */
export function formatLockoutSettings(mount: StoredLockoutSettings): JsonObject | undefined {
  const settings = pickLockoutSettings(mount);
  if (Object.values(settings).every((value) => value === 0 || value === false)) return undefined;
  return {
    user_lockout_counter_reset_duration: settings.lockoutResetSeconds,
    user_lockout_disable: settings.isLockoutOff,
    user_lockout_duration: settings.lockoutSeconds,
    user_lockout_threshold: settings.lockoutThreshold,
  };
}
