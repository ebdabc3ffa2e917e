import { isDeepStrictEqual } from 'node:util';
import type { Call, Decision, EngineClass } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import { awaitsTakeOverOption } from '@lockstep/contract/take-over';
import { generateUuid } from '@lockstep/contract/uuid';
import { qualifyMountId, rootNamespace } from '@lockstep/contract/ids';
import { readTokenMount, tokenMountRecord } from './built-in-mounts.ts';
import { mountDefaults, type CompatibilityOnlyMountSettings } from './facts.ts';
import { type MountRecord, type SystemFact, mountRecordCodec } from './facts.generated.ts';
import { mountsKey } from './keys.ts';
import { buildMountOptions, updateMountOptions } from './kv-version.ts';
import { mountsMax, tenantMountTableBytesMax } from './limits.ts';
import { updateAuditNonHmacKeys } from './mount-audit-keys.ts';
import { parseMountConfig, validateSettingsForMountType, validateMountTtls } from './mount-config.ts';
import { pickLockoutSettings } from './mount-lockout.ts';
import {
  mergePluginOptions,
  type MountPlugins,
  pluginMountKind,
  selectMountPlugin,
  updateMountPlugin,
} from './mount-plugin.ts';
import { findMountableEngine, type MountableEngine } from './mountable-engine.ts';
import { requireUnusedMountPath, requireMountPath, requirePathOutsideNamespaces } from './mount-path.ts';
import { readMountTable } from './mount-table.ts';
import { expectMountUnchanged } from './mount-expectation.ts';

export interface EnableMountOptions {
  readonly class: EngineClass;
  /** Mount path, without the `auth/` prefix for auth methods. */
  readonly path: string;
  readonly type: string;
  readonly isLocal?: boolean;
  readonly isSealWrapped?: boolean;
  readonly description: string;
  readonly config: JsonObject;
  readonly options: { readonly [key: string]: string };
}

/** Maps version-specific type names to their engine kind. */
const aliases: { readonly [type: string]: string } = { 'kv-v1': 'kv', 'kv-v2': 'kv' };

/** Mounts an engine at a path. */
export function enableMount(
  call: Call,
  values: EnableMountOptions,
  available: readonly MountableEngine[],
  plugins?: MountPlugins,
): Decision<SystemFact> | Promise<Decision<SystemFact>> {
  const plugin = selectMountPlugin(call, values, plugins);
  const kind = plugin === undefined ? requireKind(values, available) : pluginMountKind;
  requireEngineFactVersion(call, { kind, class: values.class }, available);
  const path = resolveMountPath(values);
  const table = readMountTable(call.state);
  requireUnusedMountPath(table, path);
  requirePathOutsideNamespaces(call, path);
  if (table.all.length >= mountsMax)
    throw new LockstepError('invalid-input', `a namespace can have at most ${mountsMax} mounts`);
  requireRoomInMountTable(call);
  const config = parseMountConfig(values.config);
  const { isLocal = false, isSealWrapped = false } = values;
  const accessorPrefix = (values.class === 'auth' ? 'auth_' : '') + (plugin?.name.replaceAll('.', '-') ?? kind);
  const mount: MountRecord = {
    id: qualifyMountId(call.namespace.id, call.random(12).toString('hex')),
    kind,
    path,
    namespace: call.mount.namespace,
    description: values.description,
    options:
      plugin === undefined
        ? buildMountOptions(values.type, values.options, kind === 'aws' && values.class === 'secret')
        : mergePluginOptions([], values.options),
    defaultLeaseTtlSeconds: config.defaultLeaseTtlSeconds ?? 0,
    maxLeaseTtlSeconds: config.maxLeaseTtlSeconds ?? 0,
    accessor: `${accessorPrefix}_${call.random(4).toString('hex')}`,
    uuid: generateUuid(call.random),
    createdMs: call.now,
    isListed: config.isListed ?? false,
    ...mountDefaults,
    isLocal,
    isSealWrapped,
    ...pickCompatibilitySettings({ ...mountDefaults, ...config.compatibility }),
    ...updateAuditNonHmacKeys(mountDefaults, findMountableEngine(available, { kind, path }) ?? {}, values.config),
    tokenKind: config.tokenKind ?? '',
    ...config.lockout,
    plugin,
  };
  validateMountTtls(mount);
  validateSettingsForMountType(mount, config, available);
  // The limit on a tenant's plugins depends on the whole table.
  const expects = plugin === undefined ? [expectMountUnchanged(call, path)] : [];
  const decision: Decision<SystemFact> = { facts: [{ type: 'mountEnabled', ...mount }], expects, reply: {} };
  return (plugin && plugins?.startAfter(call, mount, decision)) ?? decision;
}

function requireRoomInMountTable({ namespace, state }: Call): void {
  if (namespace.id !== rootNamespace && (state.get(mountsKey)?.length ?? 0) >= tenantMountTableBytesMax)
    throw new LockstepError(
      'failed-precondition',
      `the settings of this namespace's mounts exceed ${tenantMountTableBytesMax} bytes; shorten them or disable a mount`,
    );
}

function requireKind(values: EnableMountOptions, available: readonly MountableEngine[]): string {
  const kinds = available
    .filter(
      (engine) => engine.class === values.class && ![tokenMountRecord.kind, pluginMountKind].includes(engine.kind),
    )
    .map((engine) => engine.kind);
  const kind = Object.hasOwn(aliases, values.type) ? aliases[values.type] : values.type;
  if (kind !== undefined && kinds.includes(kind)) return kind;
  const availableAliases = Object.keys(aliases).filter((alias) => kinds.includes(aliases[alias] ?? ''));
  const types = [...new Set([...kinds, ...availableAliases])].sort();
  throw new LockstepError(
    'invalid-input',
    `type must be one of ${types.join(', ')}; "${values.type}" is not supported`,
    {
      field: 'type',
      hint: 'to mount an external plugin, register it first; a namespace also needs it in sys/config/namespace-access',
    },
  );
}

function requireEngineFactVersion(
  { factVersion }: Pick<Call, 'factVersion'>,
  wanted: Pick<MountableEngine, 'class' | 'kind'>,
  available: readonly MountableEngine[],
): void {
  const engine = available.find((one) => one.class === wanted.class && one.kind === wanted.kind);
  if (engine?.since !== undefined) requireFactVersion({ factVersion }, engine.since, `type "${wanted.kind}"`);
}

/** Returns the full mount path, with a trailing slash and, for auth methods, the `auth/` prefix. */
function resolveMountPath(target: { readonly class: EngineClass; readonly path: string }): string {
  return target.class === 'auth' ? `auth/${requireMountPath(target.path)}` : requireMountPath(target.path);
}

/**
 * Waits until a disabled mount has been removed, which happens once its leases are revoked. Rejects if the request
 * times out.
 */
export type UnmountWaiter = (call: Call, mount: MountRecord) => Promise<void>;

/**
 * Disables a mount. It stops serving requests immediately, and is removed with its data once its leases are revoked.
 * Until then it stays listed and its path stays reserved. Succeeds if the mount does not exist, as in Vault.
 */
export function disableMount(
  call: Call,
  target: { readonly class: EngineClass; readonly path: string },
  waitForUnmount: UnmountWaiter,
): Decision<SystemFact> {
  const { all, byPath } = readMountTable(call.state);
  const path = resolveMountPath(target);
  const mount = byPath.get(path) ?? all.find((closing) => closing.path === path);
  if (mount === undefined) return { reply: {} };
  // An earlier attempt has closed its mount, so an open one at this path is newer than the request.
  if (call.supersedes !== undefined && !mount.isClosing) return { reply: {} };
  return {
    facts: mount.isClosing ? [] : [{ type: 'mountClosed', id: mount.id }],
    expects: [expectMountUnchanged(call, path)],
    reply: {},
    effect: async (effectCall) => {
      await waitForUnmount(effectCall, mount);
      return { reply: {} };
    },
  };
}

export interface TuneMountOptions {
  readonly class: EngineClass;
  readonly path: string;
  readonly description: string | undefined;
  readonly config: JsonObject;
  readonly options: { readonly [key: string]: string };
}

/** Updates a mount's settings. Omitted settings are unchanged. */
export function tuneMount(
  call: Call,
  values: TuneMountOptions,
  available: readonly MountableEngine[],
  plugins?: MountPlugins,
): Decision<SystemFact> | Promise<Decision<SystemFact>> {
  const isToken = values.class === 'auth' && `auth/${values.path}/` === tokenMountRecord.path;
  const mount = isToken ? readTokenMount(call.state) : requireMount(call, values);
  const config = parseMountConfig(values.config);
  requireSameTakeOverOption(mount, values.options);
  const plugin = updateMountPlugin(call, mount, values, plugins);
  const fact: SystemFact & { readonly type: 'mountTuned' } = {
    type: 'mountTuned',
    id: mount.id,
    description: values.description ?? mount.description,
    options:
      plugin === undefined
        ? updateMountOptions(mount, values.options)
        : mergePluginOptions(mount.options, values.options),
    defaultLeaseTtlSeconds: config.defaultLeaseTtlSeconds ?? mount.defaultLeaseTtlSeconds,
    maxLeaseTtlSeconds: config.maxLeaseTtlSeconds ?? mount.maxLeaseTtlSeconds,
    isListed: config.isListed ?? mount.isListed,
    tokenKind: config.tokenKind ?? mount.tokenKind,
    ...pickCompatibilitySettings({ ...mount, ...config.compatibility }),
    ...updateAuditNonHmacKeys(mount, findMountableEngine(available, mount) ?? {}, values.config),
    ...pickLockoutSettings(mount),
    ...config.lockout,
  };
  validateMountTtls(fact);
  if (mountRecordCodec.encode({ ...mount, ...fact }).length > mountRecordCodec.encode(mount).length)
    requireRoomInMountTable(call);
  validateSettingsForMountType(mount, config, available);
  if (plugin === undefined) return { facts: [fact], expects: [expectMountUnchanged(call, mount.path)], reply: {} };
  const decision: Decision<SystemFact> = {
    facts: [fact, { type: 'mountPluginChanged', id: mount.id, plugin }],
    reply: {},
  };
  const needsRestart = plugin.version !== mount.plugin?.version || !isDeepStrictEqual(fact.options, mount.options);
  return (needsRestart ? plugins?.startAfter(call, { ...mount, ...fact, plugin }, decision) : undefined) ?? decision;
}

/** Only a take-over may start an imported mount, because it also creates the mount's leases. */
function requireSameTakeOverOption({ options }: MountRecord, given: TuneMountOptions['options']): void {
  const current = options.find(({ key }) => key === awaitsTakeOverOption)?.value ?? '';
  if ((given[awaitsTakeOverOption] ?? current) !== current)
    throw new LockstepError(
      'invalid-input',
      `the option ${awaitsTakeOverOption} cannot be tuned; see sys/import/take-over`,
    );
}

function pickCompatibilitySettings(settings: CompatibilityOnlyMountSettings): CompatibilityOnlyMountSettings {
  const { isHidden, requestHeaders, responseHeaders } = settings;
  return { isHidden, requestHeaders, responseHeaders };
}

/** Returns a mount, or throws `invalid-input`. Terraform detects a missing mount by this exact message and HTTP 400. */
export function requireMount(
  call: Pick<Call, 'state'>,
  target: { readonly class: EngineClass; readonly path: string },
): MountRecord {
  const mount = readMountTable(call.state).byPath.get(resolveMountPath(target));
  if (mount !== undefined) return mount;
  const wanted = requireMountPath(target.path);
  throw new LockstepError(
    'invalid-input',
    target.class === 'auth' ? `No auth engine at ${wanted}` : `No secret engine mount at ${wanted}`,
  );
}
