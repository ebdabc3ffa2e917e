import { type Call, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { generateUuid } from '@lockstep/contract/uuid';
import type { SystemFact } from './facts.generated.ts';
import { requireUnusedMountPath, requireMountPath, trimTrailingSlashes } from './mount-path.ts';
import { listBuiltInMounts } from './built-in-mounts.ts';
import { readMountTable } from './mount-table.ts';

const route = createRouteFactory<SystemFact>();

/**
 * Moves a mount to another path. No data is copied, because storage keys use the mount ID. As in Vault, leases issued
 * under the old path are revoked. Auth mounts must stay under `auth/`.
 */
function moveMount(call: Call, request: { readonly from: string; readonly to: string }): Decision<SystemFact> {
  if (request.from === '' || request.to === '')
    throw new LockstepError('invalid-input', "both 'from' and 'to' path must be specified as a string");
  const from = requireMountPath(request.from);
  const to = requireMountPath(request.to);
  const isBuiltIn = (path: string): boolean => listBuiltInMounts(call.state).some((mount) => mount.path === path);
  if (isBuiltIn(from)) throw new LockstepError('invalid-input', `cannot remount "${from}"`);
  const isAuth = from.startsWith('auth/');
  if (isAuth && !to.startsWith('auth/'))
    throw new LockstepError('invalid-input', `cannot remount auth mount to non-auth mount "${to}"`);
  // No route could disable a mount whose path ends in `/tune`.
  const isTunePath = to.endsWith('/tune/') && to !== 'auth/tune/';
  if (isBuiltIn(to) || (!isAuth && to.startsWith('auth/')) || to === 'auth/' || isTunePath)
    throw new LockstepError('invalid-input', `cannot remount to destination ${to}`);
  if ([from, to].some((path) => call.cluster.hasChildNamespace(path.slice(0, path.indexOf('/')))))
    throw new LockstepError('invalid-input', 'a mount cannot be moved to or from another namespace', {
      hint: 'to move it within a child namespace, send the request to that namespace',
    });
  const table = readMountTable(call.state);
  const mount = table.byPath.get(from);
  if (mount === undefined) throw new LockstepError('invalid-input', `no matching mount at "${from}"`);
  if (mount.isMoving)
    throw new LockstepError(
      'failed-precondition',
      `"${from}" is being moved from "${mount.movedFrom}": see sys/remount/status/${mount.migration}`,
    );
  requireUnusedMountPath(table, to);

  const migration = generateUuid(call.random);
  return {
    facts: [{ type: 'mountMoved', id: mount.id, path: to, migration }],
    reply: {
      data: { migration_id: migration },
      warnings: [
        `The mount is at its new path. Policies are unchanged, including their deny rules. Leases issued under the old path are being revoked: see sys/remount/status/${migration}`,
      ],
    },
  };
}

/** Returns the status of a remount. Only the latest remount of each mount is recorded. */
function readRemountStatus(call: Call, migration: string): Decision<SystemFact> {
  const mount = readMountTable(call.state).all.find((one) => one.migration !== '' && one.migration === migration);
  if (mount === undefined) throw new LockstepError('not-found', '');
  const { movedFrom, path, isMoving } = mount;
  const status = isMoving ? 'in-progress' : 'success';
  const info = { source_mount: movedFrom, target_mount: path, status };
  return { reply: { data: { migration_id: migration, migration_info: info } } };
}

export const remountRoutes: readonly Route<SystemFact>[] = [
  route.reviewed({
    operation: 'write',
    path: 'remount',
    changes: 'mount-path',
    summary: 'Move a mount and its data to another path',
    needsSudo: true,
    fields: {
      from: withCanonicalForm(textField({ description: 'Current mount path', default: '' }), trimTrailingSlashes),
      to: withCanonicalForm(textField({ description: 'New mount path', default: '' }), trimTrailingSlashes),
    },
    handle: moveMount,
  }),
  route.harmless({
    operation: 'read',
    path: 'remount/status/:migration_id',
    summary: 'Read the status of a remount',
    fields: { migration_id: textField({ description: 'Migration id returned by sys/remount', required: true }) },
    handle: (call, fields) => readRemountStatus(call, fields.migration_id),
  }),
];
