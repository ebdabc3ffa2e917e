import { temporaryAccessOption } from '@lockstep/contract/temporary-access';
import { tryParseDuration } from '@lockstep/contract/duration';
import { mapField } from '@lockstep/contract/fields';
import { getObjectField, type JsonObject } from '@lockstep/contract/json';
import type { MountRecord } from '@lockstep/engine-system/facts.generated';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { descendByPath } from '../../../../request/routing/resolve-scope.ts';
import type { ResolvedMount } from '../../../../request/resolution.ts';
import { resolveMount } from '../../../../request/routing/resolve-mount.ts';
import { listDescendants, type ReportContext } from './context.ts';
import { hasAcmeClients, listObjectTypes } from './engine-objects.ts';
import { addEffect, type Effect, type Plan, type RoutedChange } from './plan.ts';
import { throwUnevaluated } from './simulate-change.ts';

type MountLoss = Omit<Effect, 'change'>;

export const unknownAcmeClients = 'the requests of ACME clients are not recorded';

/**
 * Adds the effect of a change to a whole mount or namespace. A write to an existing mount tunes it, as in a cluster
 * file.
 */
export async function addMountChange(context: ReportContext, plan: Plan, change: RoutedChange): Promise<void> {
  const { runtime } = context;
  const { scope, operation, index, match } = change;
  const folder = getChangedFolder(change);
  const child = descendByPath(runtime, scope, folder);
  const mount = resolveMount(runtime, scope, 'read', folder);
  const record = readMountTable(runtime.state(scope.mounts.system)).byPath.get(folder);
  const add = (id: string, loss: MountLoss): void => {
    addEffect(plan.removed, id, { ...loss, change: index, keepsData: operation === 'write' });
    plan.paths.set(scope.path + folder, child);
  };
  const deletion = { isCertain: true, reason: `${folder} is deleted` };
  const { changes } = match.route;
  if (record !== undefined && mount !== undefined && changes !== 'namespace') {
    const loss = operation === 'delete' ? deletion : findWriteLoss(change, record, mount);
    if (loss !== undefined) add(record.id, loss);
    if (loss !== undefined && (await hasAcmeClients(context, scope, mount))) throwUnevaluated(unknownAcmeClients);
  } else if (changes === 'mount-path' || (changes === 'mount-settings' && mount === undefined))
    throwUnevaluated(`this namespace has no mount at "${folder}"`);
  else if (child.scope.id === scope.id) {
    if (operation === 'write' && mount === undefined) plan.created.add(scope.path + folder);
  } else if (operation === 'delete' && changes === 'namespace' && child.path === '') {
    add(child.scope.id, deletion);
    for (const level of [child.scope, ...(await listDescendants(context, child.scope))])
      plan.affected.set(level.id, level);
  }
}

const toFolder = (path: unknown): string =>
  typeof path === 'string'
    ? `${path.split('/').filter(Boolean).join('/')}/`
    : throwUnevaluated('a move needs from and to');

function getChangedFolder({ match: { route, parameters }, fields }: RoutedChange): string {
  if (route.changes === 'mount-path') return toFolder(fields['from']);
  return toFolder(`${route.path.includes('auth/') ? 'auth' : ''}/${parameters['path'] ?? parameters['name']}`);
}

function findWriteLoss(
  { match, fields }: RoutedChange,
  record: MountRecord,
  mount: ResolvedMount,
): MountLoss | undefined {
  if (match.route.changes !== 'mount-path')
    return findTuneLoss({ ...fields, ...getObjectField(fields, 'config') }, record, mount);
  const to = toFolder(fields['to']);
  // A recorded use follows its mount, so it may have been sent to either path.
  const isReturn = to === record.movedFrom;
  return { isCertain: !isReturn, reason: `${record.path} moves ${isReturn ? 'back ' : ''}to ${to}` };
}

function findTuneLoss(
  settings: JsonObject,
  record: MountRecord,
  { engine, view }: ResolvedMount,
): MountLoss | undefined {
  const { options, token_type: tokenType, max_lease_ttl: maxTtl } = settings;
  if (engine.kind === 'kv-v1' && optionsField.parse('options', options ?? {})['version'] === '2')
    return { isCertain: true, reason: `version 2 changes the paths of ${view.path}` };
  if (typeof tokenType === 'string' && tokenType.endsWith('batch') && tokenType !== view.tokenKind)
    return { isCertain: false, reason: 'batch tokens cannot be renewed, and some roles refuse them' };
  const hasRoles = listObjectTypes({ engine }).some(({ kind }) => kind === 'engine-role');
  if (hasRoles && (tryParseDuration(maxTtl) || Infinity) < view.maxLeaseTtlSeconds)
    return {
      isCertain: false,
      isIssuanceOnly: true,
      reason: 'max_lease_ttl decreases, and requested TTLs are not recorded',
    };
  if (record.plugin !== undefined && pluginSettings.some((name) => name in settings))
    throwUnevaluated('the plugin decides the effect of this change');
  const allowsTemporary = optionsField.parse('options', options ?? {})[temporaryAccessOption];
  if (allowsTemporary === 'false' && view.options[temporaryAccessOption] === 'true')
    throwUnevaluated('callers with only temporary access will be denied');
  return undefined;
}

const optionsField = mapField({ description: 'Engine options', default: {} });
const pluginSettings = ['options', 'plugin_version', 'passthrough_request_headers', 'allowed_response_headers'];
