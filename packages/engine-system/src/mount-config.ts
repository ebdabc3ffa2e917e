import { parseDuration } from '@lockstep/contract/duration';
import { LockstepError } from '@lockstep/contract/errors';
import { listField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import type { StoredLockoutSettings, CompatibilityOnlyMountSettings } from './facts.ts';
import type { MountRecord } from './facts.generated.ts';
import { systemLeaseTtlSeconds } from './limits.ts';
import { parseLockoutConfig } from './mount-lockout.ts';
import { findMountableEngine, type MountableEngine } from './mountable-engine.ts';

/** Maximum number of request or response headers configured on a mount. Keeps the mount table small. */
const mountHeadersMax = 16;
/** Maximum length of a name in a mount's header lists. */
const mountHeaderLengthMax = 64;

export interface MountConfig {
  readonly defaultLeaseTtlSeconds: number | undefined;
  readonly maxLeaseTtlSeconds: number | undefined;
  readonly isListed: boolean | undefined;
  readonly tokenKind: string | undefined;
  /** The lockout settings that the request specified. */
  readonly lockout: Partial<StoredLockoutSettings>;
  readonly compatibility: Partial<CompatibilityOnlyMountSettings>;
}

export const mountHeadersField = listField({
  display: 'hidden',
  description: 'The headers that an external plugin may receive or send; no effect on built-in engines',
  max: mountHeadersMax,
  elementMax: mountHeaderLengthMax,
});

const supportedSettings: readonly string[] = [
  'default_lease_ttl',
  'max_lease_ttl',
  'listing_visibility',
  'token_type',
  'user_lockout_config',
  'passthrough_request_headers',
  'allowed_response_headers',
  'audit_non_hmac_request_keys',
  'audit_non_hmac_response_keys',
  'plugin_version',
  'plugin_waits_for_standby',
  'plugin_backend_uuid',
];

const tokenKinds: readonly string[] = ['default-service', 'default-batch', 'service', 'batch'];

/** Unsupported Vault settings that are accepted only with their default values. */
const ignoredAtDefault: { readonly [name: string]: boolean | string } = {
  force_no_cache: false,
  external_entropy_access: false,
  plugin_name: '',
};

/**
 * Parses a mount's `config` or the fields of `tune`. Throws `invalid-input` for unsupported settings instead of
 * ignoring them.
 */
export function parseMountConfig(raw: JsonObject): MountConfig {
  for (const [name, value] of Object.entries(raw)) {
    if (supportedSettings.includes(name) || value === null || value === undefined) continue;
    const isDefault = ignoredAtDefault[name] === value || (Array.isArray(value) && value.every((one) => one === ''));
    if (!isDefault) throw new LockstepError('invalid-input', `${name} is not supported for mounts`);
  }
  const ttl = (name: string): number | undefined => {
    const given = raw[name];
    if (given === undefined || given === null || given === '' || given === 'system')
      return given === 'system' ? 0 : undefined;
    return parseDuration(name, given);
  };
  return {
    defaultLeaseTtlSeconds: ttl('default_lease_ttl'),
    maxLeaseTtlSeconds: ttl('max_lease_ttl'),
    isListed: parseVisibility(raw['listing_visibility']),
    tokenKind: parseTokenType(raw['token_type']),
    lockout: parseLockoutConfig(raw['user_lockout_config']),
    compatibility: parseCompatibilitySettings(raw),
  };
}

function parseCompatibilitySettings(raw: JsonObject): Partial<CompatibilityOnlyMountSettings> {
  const headers = (name: string): readonly string[] | undefined =>
    raw[name] === undefined || raw[name] === null ? undefined : mountHeadersField.parse(name, raw[name]);
  const requestHeaders = headers('passthrough_request_headers');
  const responseHeaders = headers('allowed_response_headers');
  const listing = raw['listing_visibility'];
  return {
    ...(typeof listing === 'string' ? { isHidden: listing === 'hidden' } : {}),
    ...(requestHeaders === undefined ? {} : { requestHeaders }),
    ...(responseHeaders === undefined ? {} : { responseHeaders }),
  };
}

/** Throws `invalid-input` if a setting does not apply to this type of mount. */
export function validateSettingsForMountType(
  mount: Pick<MountRecord, 'kind' | 'path'>,
  config: MountConfig,
  available: readonly MountableEngine[],
): void {
  const isAuth = mount.path.startsWith('auth/');
  if ((config.tokenKind ?? '') !== '' && !isAuth)
    throw new LockstepError('invalid-input', "'token_type' can only be modified on auth mounts");
  if (mount.kind === 'token' && (config.tokenKind || 'default-service') !== 'default-service')
    throw new LockstepError('invalid-input', "'token_type' cannot be set for the token auth mount");
  if (Object.keys(config.lockout).length > 0 && findMountableEngine(available, mount)?.buildUnlockFact === undefined)
    throw new LockstepError(
      'invalid-input',
      `tuning of user lockout configuration for auth type "${mount.kind}" not allowed`,
    );
}

function parseTokenType(given: JsonObject[string]): string | undefined {
  if (given === undefined || given === null) return undefined;
  if (typeof given === 'string' && (given === '' || tokenKinds.includes(given))) return given;
  throw new LockstepError('invalid-input', `token_type must be one of ${tokenKinds.join(', ')}`);
}

/** Throws `invalid-input` if the default TTL exceeds the maximum. A maximum of 0 means the system maximum. */
export function validateMountTtls(mount: {
  readonly defaultLeaseTtlSeconds: number;
  readonly maxLeaseTtlSeconds: number;
}): void {
  if (mount.defaultLeaseTtlSeconds > (mount.maxLeaseTtlSeconds || systemLeaseTtlSeconds))
    throw new LockstepError('invalid-input', 'default_lease_ttl must not be longer than max_lease_ttl');
}

function parseVisibility(given: JsonObject[string]): boolean | undefined {
  if (given === undefined || given === null) return undefined;
  if (given === 'unauth') return true;
  if (given === '' || given === 'hidden') return false;
  throw new LockstepError('invalid-input', 'listing_visibility must be unauth or hidden');
}
