import { ImportError } from '../import-error.ts';
import { type MigrationClient, ResponseError } from '../migration-client.ts';

export type StatusFinding = {
  /**
   * `in-use` is a dependency on the source, `unchecked` a check that failed, and `afterwards` a step for after the
   * source is stopped.
   */
  readonly kind: 'in-use' | 'unchecked' | 'afterwards';
  readonly path: string;
  readonly problem: string;
  readonly next: string;
};

/** The latest use of the source for one mount, or for its tokens, as `sys/forwarding/status` returns it. */
export type SourceUse = {
  readonly kind: string;
  readonly mount: string;
  readonly operation: string;
  readonly remote_address: string;
  readonly time: string;
};

export type LiveToken = {
  readonly namespace: string;
  readonly accessor: string;
  readonly display_name: string;
  /** RFC 3339 time, or null if the token does not expire. */
  readonly expire_time: string | null;
  /** The reason why the token is no dependency, or null if it is one. */
  readonly not_counted: string | null;
};

/** The result of `lockstep import status`. The checks append to it, and it is also the JSON output. */
export type MigrationStatus = {
  readonly findings: StatusFinding[];
  readonly forwarded_mounts: string[];
  /** The mounts that move with their leases when the source stops. */
  readonly awaiting_take_over: string[];
  readonly recent_uses: SourceUse[];
  readonly tokens: LiveToken[];
  readonly leases: { readonly prefix: string; readonly count: number }[];
};

export interface StatusContext {
  readonly from: MigrationClient;
  readonly to: MigrationClient;
  readonly status: MigrationStatus;
  /** Path of the namespace that is being checked, with a trailing slash. Empty for the root namespace. */
  readonly namespace: string;
  /** Mounts and other paths that the operator has accepted, without a trailing slash. */
  readonly ignored: ReadonlySet<string>;
  readonly printProgress: (line: string) => void;
}

export type StatusVerdict = 'safe' | 'in-use' | 'unknown';

export function getVerdict({ findings }: MigrationStatus): StatusVerdict {
  if (findings.some(({ kind }) => kind === 'in-use')) return 'in-use';
  return findings.some(({ kind }) => kind === 'unchecked') ? 'unknown' : 'safe';
}

/** Runs one check. An error response makes it `unchecked`. An unavailable server throws, which ends all checks. */
export async function runCheck(
  { status, namespace }: StatusContext,
  path: string,
  permission: string,
  check: () => Promise<void>,
): Promise<void> {
  try {
    await check();
  } catch (error) {
    if (!(error instanceof ResponseError)) throw error;
    if (error.status === 503) throw new ImportError('remote', `${namespace}${path}: ${error.message}`);
    const next = error.status === 403 ? `Use a token with ${permission}.` : 'Fix the error, and run the command again.';
    const problem = error.message.replaceAll(/\s+/g, ' ');
    status.findings.push({ kind: 'unchecked', path: `${namespace}${path}`, problem, next });
  }
}

/** Runs `checks`, and reports an unreachable server as `unchecked`. */
export async function reportUnreachableServer({ status }: StatusContext, checks: () => Promise<void>): Promise<void> {
  try {
    await checks();
  } catch (error) {
    if (!(error instanceof ImportError)) throw error;
    const next = 'Run the command again when both servers are reachable and unsealed.';
    status.findings.push({ kind: 'unchecked', path: 'remaining checks', problem: error.message, next });
  }
}

/**
 * Reads a path that must exist. `request` returns undefined for a 404, which a check must not take for an empty result.
 */
export async function readRequired(
  server: MigrationClient,
  path: string,
): Promise<NonNullable<Awaited<ReturnType<MigrationClient['request']>>>> {
  const data = await server.request('GET', path);
  if (data === undefined) throw new ResponseError(404, `${server.address} does not serve ${path}`);
  return data;
}
