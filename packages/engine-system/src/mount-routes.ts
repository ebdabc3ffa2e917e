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
  type: textField({ description: 'The kind of engine: kv (without versions), kv-v2 (with them), pki, …', default: '' }),
  config: objectField({ description: 'default_lease_ttl, max_lease_ttl, listing_visibility', default: {} }),
  options: mapField({ description: 'Options of the engine: version "2" for kv', default: {} }),
  default_lease_ttl: textField({ description: 'Default lease of what the mount gives out' }),
  max_lease_ttl: textField({ description: 'Longest lease of what the mount gives out' }),
  listing_visibility: textField({ description: 'unauth shows the mount before a login' }),
  token_type: textField({
    description: 'What logins give where their role leaves that to the mount; service and batch go before each role',
  }),
  user_lockout_config: objectField({
    description:
      'When wrong passwords lock somebody out: lockout_threshold, lockout_duration, lockout_counter_reset_duration, lockout_disable',
  }),
  plugin_version: textField({ description: 'Not offered: engines are built in' }),
  description: textField({ description: 'For people to read', max: descriptionLengthMax }),
  local: booleanField({ description: 'Only stored: no mount is replicated to another cluster', default: false }),
  seal_wrap: booleanField({ description: 'Only stored: every value is encrypted by the barrier', default: false }),
  external_entropy_access: booleanField({ description: 'Not offered' }),
  force_no_cache: booleanField({ description: 'Not offered: no read is ever stale' }),
  plugin_name: textField({ description: 'The kind of engine, where type is "plugin"', default: '' }),
  passthrough_request_headers: headersField,
  allowed_response_headers: headersField,
  audit_non_hmac_request_keys: listField({ description: 'Not offered: the audit hashes every string' }),
  audit_non_hmac_response_keys: listField({ description: 'Not offered: the audit hashes every string' }),
};

/** `sys/mounts` for secrets, `sys/auth` for logins. */
export function mountRoutes(offered: readonly OfferedEngine[], gone: MountGone): readonly Route<SystemFact>[] {
  return [...routesFor('secret', offered, gone), ...routesFor('auth', offered, gone), ...moveRoutes];
}

function routesFor(of: EngineClass, offered: readonly OfferedEngine[], gone: MountGone): readonly Route<SystemFact>[] {
  const at = of === 'auth' ? 'auth' : 'mounts';
  const what = of === 'auth' ? 'auth method' : 'engine';
  // As in Vault: who may log in, and how, is for those who may do anything there.
  const needsSudo = of === 'auth';
  return [
    route({
      operation: 'read',
      path: at,
      summary: `List the ${what}s that are mounted`,
      fields: {},
      handle: (call) => {
        const mounted = [...builtInMounts(call.state), ...readMountTable(call.state).all];
        return { reply: { data: mountsReply(mounted.filter((mount) => classOf(mount) === of)) } };
      },
    }),
    route({
      operation: 'read',
      path: `${at}/:path*`,
      summary: `Read an ${what}'s mount, or (with /tune at the end) its settings in force`,
      needsSudo,
      fields: { path },
      handle: (call, fields) => ({ reply: { data: readMount(call, placeOf(of, fields.path)) } }),
    }),
    route({
      operation: 'write',
      path: `${at}/:path*`,
      summary: `Mount an ${what}, or (with /tune at the end) change its settings`,
      needsSudo,
      fields: writeFields,
      handle: (call, fields) => writeMount(call, placeOf(of, fields.path), { fields, offered }),
    }),
    route({
      operation: 'delete',
      path: `${at}/:path*`,
      summary: `Unmount an ${what}, with all that it holds and gave out`,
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

/** The settings of auth methods are reached below `mounts/auth/` too, as Vault's clients do. */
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
