import { getObjectField } from '@lockstep/contract/json';
import type { Change } from '../../access/reports/impact.ts';
import type { ApiClient } from '../../connection/api.ts';
import type { CommandSession } from '../../program/command.ts';
import { requireConfirmation } from '../../program/confirm.ts';
import { CliError } from '../../program/failure.ts';
import { formatPrintable } from '../../program/output.ts';
import { destructiveRoutes } from './destructive-routes.ts';

export interface YesOption {
  readonly yes?: boolean;
}

type Session = Pick<CommandSession, 'api' | 'terminal' | 'settings'>;

/**
 * On a terminal, asks before a change destroys values or keys. A command with an impact check calls `approveChange`
 * instead, which asks one question for both.
 *
 * @throws {CliError} If the user declines.
 */
export async function confirmLoss(session: Session, change: Change, options: YesOption): Promise<void> {
  for (const loss of await listLosses(session, [change], options)) await requireConfirmation(session.terminal, loss);
}

/**
 * Returns the destructive actions among the changes, for `requireConfirmation`. It returns none, and sends no request,
 * in a script, in a preview and with `--yes`.
 */
export async function listLosses(
  { api, terminal, settings }: Session,
  changes: readonly Change[],
  { yes }: YesOption,
): Promise<readonly string[]> {
  if (terminal.isInteractive !== true || yes === true || settings.preview !== undefined) return [];
  const losses: string[] = [];
  for (const change of changes) {
    const loss = await describeLoss(api.inNamespace(change.namespace ?? '').forLookup(), change);
    if (loss !== undefined) losses.push(formatPrintable(loss));
  }
  return losses;
}

async function describeLoss(api: ApiClient, change: Change): Promise<string | undefined> {
  const path = api.toApiPath(change.path);
  const mount = await findMount(api, path);
  if (mount === undefined || !Object.hasOwn(destructiveRoutes, mount.kind)) return undefined;
  const operation = change.operation === 'delete' ? 'delete' : 'write';
  for (const route of destructiveRoutes[mount.kind] ?? []) {
    const pattern = route.path.replace(':name*', '(.+)').replace(':name', '([^/]+)');
    const match = new RegExp(`^${pattern}$`, 's').exec(path.slice(mount.path.length));
    if (route.operation === operation && match !== null)
      return await route.describe({ api, mount: mount.path, name: match[1] ?? '', fields: change.fields ?? {} });
  }
  return undefined;
}

const builtInMounts = [
  { path: 'sys/', kind: 'system' },
  { path: 'identity/', kind: 'identity' },
  { path: 'cubbyhole/', kind: 'cubbyhole' },
];

/** Returns undefined for an auth method, and if the server would refuse every request to the mount. */
async function findMount(
  api: ApiClient,
  path: string,
): Promise<{ readonly path: string; readonly kind: string } | undefined> {
  const builtIn = builtInMounts.find((mount) => path.startsWith(mount.path));
  if (builtIn !== undefined || path.startsWith('auth/')) return builtIn;
  try {
    // This route does not count against a token's use limit.
    const { data = {} } = await api.call('read', `sys/internal/ui/mounts/${path}`);
    const { path: mountPath, type } = data;
    if (typeof mountPath !== 'string' || typeof type !== 'string') return undefined;
    const isUnversioned = type === 'kv' && getObjectField(data, 'options')?.['version'] !== '2';
    return { path: mountPath, kind: isUnversioned ? 'kv-v1' : type };
  } catch (error) {
    if (error instanceof CliError && [400, 403, 404].includes(error.status ?? 0)) return undefined;
    throw error;
  }
}
