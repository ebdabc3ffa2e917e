import { type Call, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { fieldError, LockstepError } from '@lockstep/contract/errors';
import {
  booleanField,
  durationField,
  type FieldSpec,
  integerField,
  textField,
  ignoreEmpty,
} from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { buildDeletion } from '@lockstep/contract/read-set';
import type { ReadableState } from '@lockstep/contract/state';
import type { MountRecord, Quota, SystemFact } from '../facts.generated.ts';
import { mountPathLengthMax } from '../limits.ts';
import { getMountClass, findMountRecordByPath } from '../mount-table.ts';
import { findMountableEngine, type MountableEngine } from '../mountable-engine.ts';
import { quotaConfigRoutes } from './config-routes.ts';
import { readQuotas } from './read-quotas.ts';

/** Maximum number of quotas. Every request is checked against them. */
const quotasMax = 1_000;

const route = createRouteFactory<SystemFact>();
const inheritable = booleanField({
  description: 'If path is a namespace, also cover its descendants; a global rate limit always does',
  default: false,
});
const name = textField({ description: 'Name of the quota', required: true, max: 128 });
const path = textField({
  description:
    'Scope of the quota: empty for global, a namespace (team/), a mount (secret/), or a path prefix (secret/app/*)',
  default: '',
  max: mountPathLengthMax,
});
const role = textField({
  description: 'Apply the quota only to logins with this role; path must be an auth mount',
  default: '',
  max: 256,
});

/** The `rate` field: requests per interval, which may be fractional. */
const rate: FieldSpec<number> = {
  ...textField({ description: 'Maximum requests per client address and interval', default: '' }),
  initial: 0,
  parse: (field, raw) => {
    const value = Number(raw);
    if (!(value > 0 && value <= 1e9))
      throw new LockstepError('invalid-input', `'${field}' is invalid: it must be above 0`);
    return value;
  },
};

/** Creates the routes under `sys/quotas`. */
export const createQuotaRoutes = (
  available: readonly MountableEngine[],
  locate: NamespaceLocator,
): readonly Route<SystemFact>[] => [
  ...quotaConfigRoutes,
  ...createKindRoutes('rate-limit'),
  ...createKindRoutes('lease-count'),
  createRateLimitRoute(available, locate),
  createLeaseCountRoute(available, locate),
];

const createRateLimitRoute = (available: readonly MountableEngine[], locate: NamespaceLocator): Route<SystemFact> =>
  route.reviewed({
    operation: 'write',
    path: 'quotas/rate-limit/:name',
    summary: 'Create or update a rate limit, which applies per client address and node',
    fields: {
      name,
      path,
      rate,
      interval: ignoreEmpty(durationField({ description: 'Length of the rate limit interval', default: 1 })),
      block_interval: durationField({ description: 'Time to block a client that exceeds the limit', default: 0 }),
      role,
      type: textField({ description: 'Quota type; must be rate-limit', default: 'rate-limit', oneOf: ['rate-limit'] }),
      inheritable,
    },
    handle: (call, fields) => {
      if (fields.rate === 0) throw new LockstepError('invalid-input', "'rate' is invalid: it must be above 0");
      const target = resolveQuotaPath(call, fields.path, locate);
      if (fields.role !== '') requireRoleSupport(target, available);
      if (fields.interval === 0) throw fieldError('interval', 'must be at least 1s');
      return store(call, {
        kind: 'rate-limit',
        name: fields.name,
        path: target.path,
        namespacePath: target.namespacePath,
        isInheritable: fields.inheritable,
        milliRate: Math.max(1, Math.round(fields.rate * 1_000)),
        intervalSeconds: fields.interval,
        blockSeconds: fields.block_interval,
        leasesMax: 0,
        role: fields.role,
      });
    },
  });

const createLeaseCountRoute = (available: readonly MountableEngine[], locate: NamespaceLocator): Route<SystemFact> =>
  route.reviewed({
    operation: 'write',
    path: 'quotas/lease-count/:name',
    summary: 'Create or update a lease count quota for a namespace, a mount or a login role',
    fields: {
      name,
      path,
      max_leases: integerField({ description: 'Maximum number of leases', required: true, min: 1 }),
      role,
    },
    handle: (call, fields) => {
      const target = resolveQuotaPath(call, fields.path, locate);
      if (target.path !== target.namespacePath + (target.mount?.path ?? ''))
        throw fieldError('path', 'must be a mount, such as database/, a namespace, or empty for a global quota');
      if (fields.role !== '') {
        requireRoleSupport(target, available);
      }
      return store(call, {
        kind: 'lease-count',
        name: fields.name,
        path: target.path,
        namespacePath: target.namespacePath,
        isInheritable: false,
        milliRate: 0,
        intervalSeconds: 0,
        blockSeconds: 0,
        leasesMax: fields.max_leases,
        role: fields.role,
      });
    },
  });

/** Paths of the built-in mounts, which are not in the mount table. */
const builtInPaths = ['sys/', 'identity/', 'cubbyhole/', 'auth/token/'];

/** Returns the path and system state of the descendant namespace in which `path` is, if any. */
type NamespaceLocator = (
  call: Call,
  path: string,
) => { readonly prefix: string; readonly state: Pick<ReadableState, 'get'> } | undefined;

interface QuotaTarget extends Pick<Quota, 'path' | 'namespacePath'> {
  /** Undefined for a whole namespace or a built-in mount. */
  readonly mount: MountRecord | undefined;
}

/** Finds the namespace and mount of a quota's path. As in Vault, the path of either gets a final slash. */
function resolveQuotaPath(call: Call, given: string, locate: NamespaceLocator): QuotaTarget {
  const { prefix: namespacePath, state } = locate(call, given) ?? { prefix: '', state: call.state };
  const rest = given.slice(namespacePath.length);
  const mount = findMountRecordByPath(state, rest);
  const mountPath = mount?.path ?? builtInPaths.find((fixed) => `${rest}/`.startsWith(fixed));
  if (rest !== '' && mountPath === undefined) throw new LockstepError('invalid-input', `invalid mount path "${rest}"`);
  return { path: namespacePath + (`${rest}/` === mountPath ? mountPath : rest), namespacePath, mount };
}

function requireRoleSupport({ path: given, mount }: QuotaTarget, available: readonly MountableEngine[]): void {
  if (mount === undefined || getMountClass(mount) !== 'auth')
    throw new LockstepError(
      'invalid-input',
      `Mount path "${given}" is not a valid auth method and therefore unsuitable for use with role-based quotas`,
    );
  const routes = findMountableEngine(available, mount)?.routes ?? [];
  if (routes.every(({ findLoginRole }) => findLoginRole === undefined))
    throw new LockstepError('invalid-input', `Mount path "${given}" does not support use with role-based quotas`);
}

function store(call: Call, quota: Quota): { facts: readonly SystemFact[]; reply: object } {
  const others = readQuotas(call.state).filter((one) => one.kind !== quota.kind || one.name !== quota.name);
  if (others.length >= quotasMax)
    throw new LockstepError('invalid-input', `a cluster can have at most ${quotasMax} quotas`);
  const duplicate = others.find(
    ({ kind, path, role }) =>
      kind === quota.kind && path === quota.path && role.toLowerCase() === quota.role.toLowerCase(),
  );
  if (duplicate !== undefined)
    throw new LockstepError(
      'invalid-input',
      `quota rule with similar properties exists under the name "${duplicate.name}"`,
    );
  return { facts: [{ type: 'quotaStored', ...quota }], reply: {} };
}

function createKindRoutes(kind: 'rate-limit' | 'lease-count'): readonly Route<SystemFact>[] {
  const find = (call: Call, wanted: string): Quota | undefined =>
    readQuotas(call.state).find((one) => one.kind === kind && one.name === wanted);
  return [
    route.harmless({
      operation: 'list',
      path: `quotas/${kind}`,
      summary: 'List the quotas of this kind',
      fields: {},
      handle: (call) => {
        const keys = readQuotas(call.state)
          .filter((one) => one.kind === kind)
          .map((one) => one.name);
        return { reply: { data: { keys } } };
      },
    }),
    route.harmless({
      operation: 'read',
      path: `quotas/${kind}/:name`,
      summary: 'Read a quota',
      fields: { name },
      handle: (call, fields) => {
        const found = find(call, fields.name);
        if (found === undefined) throw new LockstepError('not-found', '');
        return { reply: { data: formatQuota(found) } };
      },
    }),
    route.reviewed({
      operation: 'delete',
      path: `quotas/${kind}/:name`,
      summary: 'Delete a quota',
      fields: { name },
      handle: (call, fields) =>
        buildDeletion(find(call, fields.name) === undefined ? [] : [{ type: 'quotaRemoved', kind, name: fields.name }]),
    }),
  ];
}

function formatQuota(quota: Quota): JsonObject {
  const { kind, name, path } = quota;
  const common = { type: kind, name, path };
  if (kind === 'lease-count') return { ...common, max_leases: quota.leasesMax, role: quota.role };
  return {
    ...common,
    rate: quota.milliRate / 1_000,
    interval: quota.intervalSeconds,
    block_interval: quota.blockSeconds,
    role: quota.role,
    inheritable: quota.isInheritable,
  };
}
