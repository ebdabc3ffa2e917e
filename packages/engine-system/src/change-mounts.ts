import { type Call, type Decision, type Engine, type EngineClass, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { requireFactVersion } from '@lockstep/contract/fact-version';
import type { JsonObject } from '@lockstep/contract/json';
import { generateUuid } from '@lockstep/contract/uuid';
import { readTokenMount, tokenMountRecord } from './built-in-mounts.ts';
import { plainMount, type StatedSettings } from './facts.ts';
import type { MountRecord, SystemFact } from './facts.generated.ts';
import { mountsKey, tokenSettingsKey } from './keys.ts';
import { newMountOptions, tunedOptions } from './kv-version.ts';
import { mountsMax } from './limits.ts';
import { parseMountConfig, requireFit, requireTtlOrder } from './mount-config.ts';
import { settingsOf } from './mount-lockout.ts';
import { requireFreePath, requireMountPath } from './mount-path.ts';
import { readMountTable } from './mount-table.ts';

export interface EnableValues {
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

/** An engine that this build can mount. */
export type OfferedEngine = Pick<Engine, 'class' | 'kind' | 'since'>;

/** Maps version-specific type names to their engine kind. */
const aliases: { readonly [type: string]: string } = { 'kv-v1': 'kv', 'kv-v2': 'kv' };

/** Mounts an engine at a path. */
export function enableMount(call: Call, values: EnableValues, offered: readonly OfferedEngine[]): Decision<SystemFact> {
  const kind = requireKind(values, offered);
  requireSpoken(call, { kind, class: values.class }, offered);
  const path = pathOf(values);
  const table = readMountTable(call.state);
  requireFreePath(table, path);
  if (table.all.length >= mountsMax) throw new LockstepError('invalid-input', `a cluster can have at most ${mountsMax} mounts`);
  const config = parseMountConfig(values.config);
  const { isLocal = false, isSealWrapped = false } = values;
  if (isLocal || isSealWrapped) requireFactVersion(call, 3, isLocal ? 'local' : 'seal_wrap');
  const accessorHead = values.class === 'auth' ? `auth_${kind}` : kind;
  const mount: MountRecord = {
    id: call.random(12).toString('hex'),
    kind,
    path,
    namespace: call.mount.namespace,
    description: values.description,
    options: newMountOptions(values.type, values.options),
    defaultLeaseTtlSeconds: config.defaultLeaseTtlSeconds ?? 0,
    maxLeaseTtlSeconds: config.maxLeaseTtlSeconds ?? 0,
    accessor: `${accessorHead}_${call.random(4).toString('hex')}`,
    uuid: generateUuid(call.random),
    createdMs: call.now,
    isListed: config.isListed ?? false,
    ...plainMount,
    isLocal,
    isSealWrapped,
    ...statedSettings(call, { ...plainMount, ...config.stated }),
    tokenKind: config.tokenKind ?? '',
    ...config.lockout,
  };
  requireTtlOrder(mount);
  requireFit(mount, config);
  return { facts: [{ type: 'mountEnabled', ...mount }], expects: [unchanged(call.state, mountsKey)], reply: {} };
}

function requireKind(values: EnableValues, offered: readonly OfferedEngine[]): string {
  const kinds = offered.filter((engine) => engine.class === values.class).map((engine) => engine.kind);
  const kind = Object.hasOwn(aliases, values.type) ? aliases[values.type] : values.type;
  if (kind !== undefined && kinds.includes(kind)) return kind;
  const named = Object.keys(aliases).filter((alias) => kinds.includes(aliases[alias] ?? ''));
  const types = [...new Set([...kinds, ...named])].sort();
  throw new LockstepError('invalid-input', `type must be one of ${types.join(', ')}; "${values.type}" is not supported`);
}

function requireSpoken(
  { factVersion }: Pick<Call, 'factVersion'>,
  wanted: Pick<OfferedEngine, 'class' | 'kind'>,
  offered: readonly OfferedEngine[],
): void {
  const engine = offered.find((one) => one.class === wanted.class && one.kind === wanted.kind);
  requireFactVersion({ factVersion }, engine?.since ?? 1, `type "${wanted.kind}"`);
}

/** Returns the full mount path, with a trailing slash and, for auth methods, the `auth/` prefix. */
function pathOf(at: { readonly class: EngineClass; readonly path: string }): string {
  return at.class === 'auth' ? `auth/${requireMountPath(at.path)}` : requireMountPath(at.path);
}

/** Waits until a closed mount's leases are revoked and the mount is removed. Rejects at the request's deadline. */
export type MountGone = (call: Call, mount: MountRecord) => Promise<void>;

/**
 * Disables a mount. It stops serving requests immediately, and is removed with its data once its leases are revoked.
 * Until then it stays listed and its path stays reserved. Succeeds if the mount does not exist, as in Vault.
 */
export function disableMount(
  call: Call,
  at: { readonly class: EngineClass; readonly path: string },
  gone: MountGone,
): Decision<SystemFact> {
  const { all, byPath } = readMountTable(call.state);
  const path = pathOf(at);
  const mount = byPath.get(path) ?? all.find((closing) => closing.path === path);
  if (mount === undefined) return { reply: {} };
  const expects = [unchanged(call.state, mountsKey)];
  if (call.factVersion < 2) return { facts: [{ type: 'mountDisabled', id: mount.id }], expects, reply: {} };
  return {
    facts: mount.isClosing ? [] : [{ type: 'mountClosed', id: mount.id }],
    expects,
    reply: {},
    effect: async (later) => {
      await gone(later, mount);
      return { reply: {} };
    },
  };
}

export interface TuneValues {
  readonly class: EngineClass;
  readonly path: string;
  readonly description: string | undefined;
  readonly config: JsonObject;
  readonly options: { readonly [key: string]: string };
}

/** Updates a mount's settings. Omitted settings are unchanged. */
export function tuneMount(call: Call, values: TuneValues): Decision<SystemFact> {
  const isToken = values.class === 'auth' && `auth/${values.path}/` === tokenMountRecord.path;
  if (isToken) requireFactVersion(call, 3, 'tuning auth/token');
  const mount = isToken ? readTokenMount(call.state) : requireMount(call, values);
  const config = parseMountConfig(values.config);
  const fact: SystemFact & { readonly type: 'mountTuned' } = {
    type: 'mountTuned',
    id: mount.id,
    description: values.description ?? mount.description,
    options: tunedOptions(mount, values.options),
    defaultLeaseTtlSeconds: config.defaultLeaseTtlSeconds ?? mount.defaultLeaseTtlSeconds,
    maxLeaseTtlSeconds: config.maxLeaseTtlSeconds ?? mount.maxLeaseTtlSeconds,
    isListed: config.isListed ?? mount.isListed,
    tokenKind: config.tokenKind ?? mount.tokenKind,
    ...statedSettings(call, { ...mount, ...config.stated }),
    ...settingsOf(mount),
    ...config.lockout,
  };
  requireTtlOrder(fact);
  requireFit(mount, config);
  return { facts: [fact], expects: [unchanged(call.state, isToken ? tokenSettingsKey : mountsKey)], reply: {} };
}

/** Allows these settings only from fact version 3. Older nodes would drop them, and their state would diverge. */
function statedSettings(call: Call, { isHidden, requestHeaders, responseHeaders }: StatedSettings): StatedSettings {
  if (requestHeaders.length + responseHeaders.length > 0) requireFactVersion(call, 3, "a mount's list of headers");
  return { isHidden: isHidden && call.factVersion >= 3, requestHeaders, responseHeaders };
}

/** Returns a mount, or throws `invalid-input`. Terraform detects a missing mount by this exact message and HTTP 400. */
export function requireMount(
  call: Pick<Call, 'state'>,
  at: { readonly class: EngineClass; readonly path: string },
): MountRecord {
  const mount = readMountTable(call.state).byPath.get(pathOf(at));
  if (mount !== undefined) return mount;
  const wanted = requireMountPath(at.path);
  throw new LockstepError(
    'invalid-input',
    at.class === 'auth' ? `No auth engine at ${wanted}` : `No secret engine mount at ${wanted}`,
  );
}
