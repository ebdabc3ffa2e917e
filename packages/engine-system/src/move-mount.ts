import { type Call, type Decision, type Route, routesOf, unchanged } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { textField } from '@lockstep/contract/fields';
import { withCanonicalForm } from '@lockstep/contract/canonical';
import { generateUuid } from '@lockstep/contract/uuid';
import type { SystemFact } from './facts.generated.ts';
import { mountsKey } from './keys.ts';
import { requireFreePath, requireMountPath, trimTrailingSlashes } from './mount-path.ts';
import { builtInMounts } from './built-in-mounts.ts';
import { readMountTable } from './mount-table.ts';

const route = routesOf<SystemFact>();

/**
 * Gives a mount another path. What it holds is kept by its id, so that one fact moves it; what it gave out under its former path is taken back
 * by the leader, as in Vault. Logins stay logins: their engines are found below `auth/`.
 */
function moveMount(call: Call, asked: { readonly from: string; readonly to: string }): Decision<SystemFact> {
  if (asked.from === '' || asked.to === '')
    throw new LockstepError('invalid-input', "both 'from' and 'to' path must be specified as a string");
  const [from, to] = [requireMountPath(asked.from), requireMountPath(asked.to)];
  const isBuiltIn = (path: string): boolean => builtInMounts(call.state).some((mount) => mount.path === path);
  if (isBuiltIn(from)) throw new LockstepError('invalid-input', `cannot remount "${from}"`);
  const isLogin = from.startsWith('auth/');
  if (isLogin && !to.startsWith('auth/'))
    throw new LockstepError('invalid-input', `cannot remount auth mount to non-auth mount "${to}"`);
  if (isBuiltIn(to) || (!isLogin && to.startsWith('auth/')) || to === 'auth/')
    throw new LockstepError('invalid-input', `cannot remount to destination ${to}`);
  const table = readMountTable(call.state);
  const mount = table.byPath.get(from);
  if (mount === undefined) throw new LockstepError('invalid-input', `no matching mount at "${from}"`);
  if (mount.isMoving)
    throw new LockstepError(
      'failed-precondition',
      `"${from}" is being moved from "${mount.movedFrom}": see sys/remount/status/${mount.migration}`,
    );
  requireFreePath(table, to);
  const migration = generateUuid(call.random);
  return {
    facts: [{ type: 'mountMoved', id: mount.id, path: to, migration }],
    expects: [unchanged(call.state, mountsKey)],
    reply: {
      data: { migration_id: migration },
      warnings: [
        `The mount is at its new path. What it gave out under the former one is being taken back: see sys/remount/status/${migration}`,
      ],
    },
  };
}

/** The last move of each mount is known. */
function moveStatus(call: Call, migration: string): Decision<SystemFact> {
  const mount = readMountTable(call.state).all.find((one) => one.migration !== '' && one.migration === migration);
  if (mount === undefined) throw new LockstepError('not-found', '');
  const { movedFrom, path, isMoving } = mount;
  const status = isMoving ? 'in-progress' : 'success';
  const info = { source_mount: movedFrom, target_mount: path, status };
  return { reply: { data: { migration_id: migration, migration_info: info } } };
}

export const moveRoutes: readonly Route<SystemFact>[] = [
  route({
    operation: 'write',
    path: 'remount',
    summary: 'Move a mount to another path, with all that it holds',
    needsSudo: true,
    fields: {
      from: withCanonicalForm(textField({ description: 'Its path', default: '' }), trimTrailingSlashes),
      to: withCanonicalForm(textField({ description: 'The path that it gets', default: '' }), trimTrailingSlashes),
    },
    handle: moveMount,
  }),
  route({
    operation: 'read',
    path: 'remount/status/:migration_id',
    summary: 'Whether a move is done',
    fields: { migration_id: textField({ description: 'As the move has answered', required: true }) },
    handle: (call, fields) => moveStatus(call, fields.migration_id),
  }),
];
