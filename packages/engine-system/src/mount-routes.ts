import { type Call, type Decision, type EngineClass, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, mapField, objectField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import {
  disableMount,
  enableMount,
  type UnmountWaiter,
  type MountableEngine,
  requireMount,
  tuneMount,
} from './change-mounts.ts';
import type { MountRecord, SystemFact } from './facts.generated.ts';
import { mountDescriptionLengthMax } from './limits.ts';
import { remountRoutes } from './move-mount.ts';
import { listBuiltInMounts } from './built-in-mounts.ts';
import { auditNonHmacKeysField } from './mount-audit-keys.ts';
import { mountHeadersField } from './mount-config.ts';
import { formatMount, formatMounts, formatMountTuning } from './mount-replies.ts';
import { getMountClass, readMountTable } from './mount-table.ts';
import { stripTuneSuffix } from './tune-path.ts';

const route = createRouteFactory<SystemFact>();
const path = textField({ description: 'Path of the mount', required: true });
const writeFields = {
  path,
  type: textField({ description: 'Engine type, such as kv (unversioned), kv-v2 (versioned) or pki', default: '' }),
  config: objectField({
    description: 'Mount settings, such as default_lease_ttl, max_lease_ttl and listing_visibility',
    default: {},
  }),
  options: mapField({ description: 'Engine options, such as version "2" for kv', default: {} }),
  default_lease_ttl: textField({ description: 'Default lease TTL' }),
  max_lease_ttl: textField({ description: 'Maximum lease TTL' }),
  listing_visibility: textField({ description: 'Set to unauth to list the mount for unauthenticated clients' }),
  token_type: textField({
    description: 'Token type for roles that specify none; service and batch override every role',
  }),
  user_lockout_config: objectField({
    description:
      'User lockout settings: lockout_threshold, lockout_duration, lockout_counter_reset_duration, lockout_disable',
  }),
  plugin_version: textField({ description: 'Not supported: engines are built in' }),
  description: textField({ description: 'Human-readable description of the mount', max: mountDescriptionLengthMax }),
  local: booleanField({
    description: 'Stored but has no effect: mounts are never replicated to another cluster',
    default: false,
  }),
  seal_wrap: booleanField({
    description: 'Stored but has no effect: the barrier encrypts every value',
    default: false,
  }),
  external_entropy_access: booleanField({ description: 'Not supported' }),
  force_no_cache: booleanField({ description: 'Not supported: reads are never stale' }),
  plugin_name: textField({ description: 'Engine type, if type is "plugin"', default: '' }),
  passthrough_request_headers: mountHeadersField,
  allowed_response_headers: mountHeadersField,
  audit_non_hmac_request_keys: auditNonHmacKeysField,
  audit_non_hmac_response_keys: auditNonHmacKeysField,
};

/** Creates the routes under `sys/mounts`, `sys/auth` and `sys/remount`. */
export function createMountRoutes(
  available: readonly MountableEngine[],
  waitForUnmount: UnmountWaiter,
): readonly Route<SystemFact>[] {
  return [
    ...createClassRoutes('secret', available, waitForUnmount),
    ...createClassRoutes('auth', available, waitForUnmount),
    ...remountRoutes,
  ];
}

function createClassRoutes(
  engineClass: EngineClass,
  available: readonly MountableEngine[],
  waitForUnmount: UnmountWaiter,
): readonly Route<SystemFact>[] {
  const routePath = engineClass === 'auth' ? 'auth' : 'mounts';
  const label = engineClass === 'auth' ? 'auth method' : 'engine';
  // Managing auth methods requires sudo, as in Vault.
  const needsSudo = engineClass === 'auth';
  return [
    route({
      operation: 'read',
      path: routePath,
      summary: `List the mounted ${label}s`,
      fields: {},
      handle: (call) => {
        const mounted = [...listBuiltInMounts(call.state), ...readMountTable(call.state).all];
        return { reply: { data: formatMounts(mounted.filter((mount) => getMountClass(mount) === engineClass)) } };
      },
    }),
    route({
      operation: 'read',
      path: `${routePath}/:path*`,
      summary: `Read an ${label}'s mount, or its effective settings if the path ends in /tune`,
      needsSudo,
      fields: { path },
      handle: (call, fields) => ({ reply: { data: readMount(call, parseMountTarget(engineClass, fields.path)) } }),
    }),
    route({
      operation: 'write',
      path: `${routePath}/:path*`,
      summary: `Mount an ${label}, or update its settings if the path ends in /tune`,
      needsSudo,
      fields: writeFields,
      handle: (call, fields) =>
        writeMount(call, parseMountTarget(engineClass, fields.path), { fields, offered: available }),
    }),
    route({
      operation: 'delete',
      path: `${routePath}/:path*`,
      summary: `Unmount an ${label}, revoke its credentials and delete its data`,
      needsSudo,
      onRepeat: 'supersede',
      fields: { path },
      handle: (call, fields) => {
        const target = parseMountTarget(engineClass, fields.path);
        rejectBuiltInMount(call, target, 'disabled');
        return disableMount(call, target, waitForUnmount);
      },
    }),
  ];
}

interface MountTarget {
  readonly class: EngineClass;
  readonly path: string;
  /** The path ended in `/tune`. */
  readonly isTune: boolean;
}

/** Parses the path of a mount request. Vault's clients also tune auth methods through `mounts/auth/<path>/tune`. */
function parseMountTarget(engineClass: EngineClass, routePath: string): MountTarget {
  const tuned = stripTuneSuffix(routePath);
  const isAuth = engineClass === 'auth' || tuned?.startsWith('auth/') === true;
  const path = tuned ?? routePath;
  return {
    class: isAuth ? 'auth' : 'secret',
    path: engineClass !== 'auth' && isAuth ? path.slice('auth/'.length) : path,
    isTune: tuned !== undefined,
  };
}

function readMount(call: Call, target: MountTarget): JsonObject {
  const mount = findBuiltInMount(call, target) ?? requireMount(call, target);
  return target.isTune ? formatMountTuning(mount) : formatMount(mount);
}

function findBuiltInMount(call: Call, target: MountTarget): MountRecord | undefined {
  const path = `${target.class === 'auth' ? 'auth/' : ''}${target.path.replace(/\/+$/, '')}/`;
  return listBuiltInMounts(call.state).find((mount) => mount.path === path);
}

function rejectBuiltInMount(call: Call, target: MountTarget, label: string): void {
  const builtIn = findBuiltInMount(call, target);
  if (builtIn !== undefined)
    throw new LockstepError('failed-precondition', `${builtIn.path.slice(0, -1)} cannot be ${label}`);
}

function writeMount(
  call: Call,
  target: MountTarget,
  {
    fields,
    offered: available,
  }: { readonly fields: FieldValues<typeof writeFields>; readonly offered: readonly MountableEngine[] },
): Decision<SystemFact> {
  const {
    path: _path,
    type,
    plugin_name,
    options,
    description,
    local,
    seal_wrap,
    config: nested,
    ...settings
  } = fields;
  const config = { ...nested, ...omitUndefined(settings) };
  if (target.isTune) {
    if (local || seal_wrap)
      throw new LockstepError('invalid-input', 'local and seal_wrap can only be set when a mount is enabled');
    if (target.class !== 'auth') rejectBuiltInMount(call, target, 'tuned');
    return tuneMount(call, { ...target, description, config, options });
  }
  const engineType = type === 'plugin' ? plugin_name : type;
  const mount = {
    ...target,
    config,
    options,
    description: description ?? '',
    isLocal: local,
    isSealWrapped: seal_wrap,
  };
  return enableMount(call, { ...mount, type: engineType === 'generic' ? 'kv' : engineType }, available);
}

function omitUndefined(values: { readonly [name: string]: JsonObject[string] | undefined }): JsonObject {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}
