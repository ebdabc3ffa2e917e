import { type Call, type Decision, type EngineClass, type Route, routesOf } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { booleanField, type FieldValues, listField, mapField, objectField, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import {
  disableMount,
  enableMount,
  type MountGone,
  type OfferedEngine,
  requireMount,
  tuneMount,
} from './change-mounts.ts';
import type { MountRecord, SystemFact } from './facts.generated.ts';
import { descriptionLengthMax } from './limits.ts';
import { moveRoutes } from './move-mount.ts';
import { builtInMounts } from './built-in-mounts.ts';
import { headersField } from './mount-config.ts';
import { mountReply, mountsReply, tuneReply } from './mount-replies.ts';
import { classOf, readMountTable } from './mount-table.ts';
import { tunePath } from './tune-path.ts';

const route = routesOf<SystemFact>();
const path = textField({ description: 'Path of the mount', required: true });
const writeFields = {
  path,
  type: textField({ description: 'Engine type, such as kv (unversioned), kv-v2 (versioned) or pki', default: '' }),
  config: objectField({ description: 'Mount settings, such as default_lease_ttl, max_lease_ttl and listing_visibility', default: {} }),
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
  description: textField({ description: 'Human-readable description of the mount', max: descriptionLengthMax }),
  local: booleanField({ description: 'Stored but has no effect: mounts are never replicated to another cluster', default: false }),
  seal_wrap: booleanField({ description: 'Stored but has no effect: the barrier encrypts every value', default: false }),
  external_entropy_access: booleanField({ description: 'Not supported' }),
  force_no_cache: booleanField({ description: 'Not supported: reads are never stale' }),
  plugin_name: textField({ description: 'Engine type, if type is "plugin"', default: '' }),
  passthrough_request_headers: headersField,
  allowed_response_headers: headersField,
  audit_non_hmac_request_keys: listField({ description: 'Not supported: the audit log hashes every string' }),
  audit_non_hmac_response_keys: listField({ description: 'Not supported: the audit log hashes every string' }),
};

/** Creates the routes under `sys/mounts`, `sys/auth` and `sys/remount`. */
export function mountRoutes(offered: readonly OfferedEngine[], gone: MountGone): readonly Route<SystemFact>[] {
  return [...routesFor('secret', offered, gone), ...routesFor('auth', offered, gone), ...moveRoutes];
}

function routesFor(of: EngineClass, offered: readonly OfferedEngine[], gone: MountGone): readonly Route<SystemFact>[] {
  const at = of === 'auth' ? 'auth' : 'mounts';
  const what = of === 'auth' ? 'auth method' : 'engine';
  // Managing auth methods requires sudo, as in Vault.
  const needsSudo = of === 'auth';
  return [
    route({
      operation: 'read',
      path: at,
      summary: `List the mounted ${what}s`,
      fields: {},
      handle: (call) => {
        const mounted = [...builtInMounts(call.state), ...readMountTable(call.state).all];
        return { reply: { data: mountsReply(mounted.filter((mount) => classOf(mount) === of)) } };
      },
    }),
    route({
      operation: 'read',
      path: `${at}/:path*`,
      summary: `Read an ${what}'s mount, or its effective settings if the path ends in /tune`,
      needsSudo,
      fields: { path },
      handle: (call, fields) => ({ reply: { data: readMount(call, placeOf(of, fields.path)) } }),
    }),
    route({
      operation: 'write',
      path: `${at}/:path*`,
      summary: `Mount an ${what}, or update its settings if the path ends in /tune`,
      needsSudo,
      fields: writeFields,
      handle: (call, fields) => writeMount(call, placeOf(of, fields.path), { fields, offered }),
    }),
    route({
      operation: 'delete',
      path: `${at}/:path*`,
      summary: `Unmount an ${what}, revoke its credentials and delete its data`,
      needsSudo,
      onRepeat: 'supersede',
      fields: { path },
      handle: (call, fields) => {
        const place = placeOf(of, fields.path);
        requireOwn(call, place, 'disabled');
        return disableMount(call, place, gone);
      },
    }),
  ];
}

interface Place {
  readonly class: EngineClass;
  readonly path: string;
  /** The path ended in `/tune`. */
  readonly isTune: boolean;
}

/** Parses the path of a mount request. Vault's clients also tune auth methods through `mounts/auth/<path>/tune`. */
function placeOf(of: EngineClass, at: string): Place {
  const tuned = tunePath(at);
  const isAuth = of === 'auth' || tuned?.startsWith('auth/') === true;
  const path = tuned ?? at;
  return {
    class: isAuth ? 'auth' : 'secret',
    path: of !== 'auth' && isAuth ? path.slice('auth/'.length) : path,
    isTune: tuned !== undefined,
  };
}

function readMount(call: Call, place: Place): JsonObject {
  const mount = builtInAt(call, place) ?? requireMount(call, place);
  return place.isTune ? tuneReply(mount) : mountReply(mount);
}

function builtInAt(call: Call, place: Place): MountRecord | undefined {
  const path = `${place.class === 'auth' ? 'auth/' : ''}${place.path.replace(/\/+$/, '')}/`;
  return builtInMounts(call.state).find((mount) => mount.path === path);
}

function requireOwn(call: Call, place: Place, what: string): void {
  const builtIn = builtInAt(call, place);
  if (builtIn !== undefined)
    throw new LockstepError('failed-precondition', `${builtIn.path.slice(0, -1)} cannot be ${what}`);
}

function writeMount(
  call: Call,
  place: Place,
  { fields, offered }: { readonly fields: FieldValues<typeof writeFields>; readonly offered: readonly OfferedEngine[] },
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
  const config = { ...nested, ...definedOnly(settings) };
  if (place.isTune) {
    if (local || seal_wrap)
      throw new LockstepError('invalid-input', 'local and seal_wrap can only be set when a mount is enabled');
    if (place.class !== 'auth') requireOwn(call, place, 'tuned');
    return tuneMount(call, { ...place, description, config, options });
  }
  const named = type === 'plugin' ? plugin_name : type;
  const mount = { ...place, config, options, description: description ?? '', isLocal: local, isSealWrapped: seal_wrap };
  return enableMount(call, { ...mount, type: named === 'generic' ? 'kv' : named }, offered);
}

function definedOnly(values: { readonly [name: string]: JsonObject[string] | undefined }): JsonObject {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}
