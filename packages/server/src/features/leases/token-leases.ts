import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { tokensByAuthMountPrefix, tokenPrefix } from '@lockstep/auth/token/keys';
import { lookupToken, type Token } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import { listedTokensMax, requestDeadlineMs, keysPerExpirySweepMax } from '../../limits.ts';
import type { Host } from '../../request/host.ts';
import type { RequestTimeAndSignal } from './lease-routes.ts';
import { rootScope } from '../../request/scope.ts';

// As in Vault, every expiring token has a lease. The lease id is the path that issued the token, followed by a keyed
// hash of the token. The hash cannot be used to authenticate.

/** Returns the valid token that a lease id refers to, if any. */
export function findTokenByLeaseId(host: Host, leaseId: string, nowMs: number): Token | undefined {
  const slash = leaseId.lastIndexOf('/');
  const found = lookupToken(host.state(clusterMounts.token), leaseId.slice(slash + 1), nowMs);
  const isMatch = found.kind === 'alive' && found.token.expiresMs > 0 && found.token.path === leaseId.slice(0, slash);
  return isMatch ? found.token : undefined;
}

/** A mount that issues tokens, and the key prefix of its token index. */
interface TokenSource {
  /** Mount path, such as `auth/userpass/`. */
  readonly path: string;
  readonly keys: string;
  readonly isOwn: (token: Token) => boolean;
}

function listTokenSources(host: Host, folder: string): readonly TokenSource[] {
  const logins = readMountTable(host.state(rootScope.mounts.system)).mounts.filter(
    (mount) => getMountClass(mount) === 'auth',
  );
  const sources = [
    { path: 'auth/token/', keys: tokenPrefix, isOwn: (token: Token) => token.loginMount === '' },
    ...logins.map(({ id, path }) => ({ path, keys: tokensByAuthMountPrefix(id), isOwn: () => true })),
  ];
  return sources.filter(({ path }) => path.startsWith(folder) || folder.startsWith(path));
}

/** Yields pages of expiring tokens issued under `folder`, which is empty or ends with a slash. */
async function* scanTokens(
  host: Host,
  { keys: prefix, isOwn }: TokenSource,
  { folder, nowMs }: { readonly folder: string; readonly nowMs: number },
): AsyncGenerator<{ readonly scanned: number; readonly tokens: readonly Token[] }> {
  const state = host.state(clusterMounts.token);
  for (let from = prefix; ; ) {
    const keys = await state.keys({ prefix, from, limit: keysPerExpirySweepMax });
    const found = keys.map((key) => lookupToken(state, key.slice(prefix.length), nowMs));
    const tokens = found.flatMap((item) => (item.kind === 'alive' ? [item.token] : []));
    yield {
      scanned: keys.length,
      tokens: tokens.filter((token) => token.expiresMs > 0 && isOwn(token) && `${token.path}/`.startsWith(folder)),
    };
    const last = keys.at(-1);
    if (last === undefined || keys.length < keysPerExpirySweepMax) return;
    from = `${last}\0`;
  }
}

/** Lists the direct children of `folder`: token lease ids, and subfolders with a trailing slash. */
export async function listTokenLeasesInFolder(
  host: Host,
  { folder, nowMs }: { readonly folder: string; readonly nowMs: number },
): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  for (const source of listTokenSources(host, folder)) {
    let scanned = 0;
    for await (const page of scanTokens(host, source, { folder, nowMs })) {
      for (const token of page.tokens) names.add(getChildName(`${token.path}/${token.id}`, folder));
      // Stop early if `folder` is above the mount path. All of the mount's tokens then appear under the same subfolder.
      if (page.tokens.length > 0 && folder.length < source.path.length) break;
      scanned += page.scanned;
      if (scanned > listedTokensMax)
        throw new LockstepError(
          'failed-precondition',
          `cannot list more than ${listedTokensMax} tokens of ${source.path}; they can still be revoked by prefix`,
        );
    }
  }
  return names;
}

function getChildName(id: string, folder: string): string {
  const rest = id.slice(folder.length);
  const slash = rest.indexOf('/');
  return slash < 0 ? rest : rest.slice(0, slash + 1);
}

/** Revokes all expiring tokens issued under a path, in batches. */
export async function revokeTokensByPrefix(host: Host, folder: string, call: RequestTimeAndSignal): Promise<void> {
  for (const source of listTokenSources(host, folder)) {
    for await (const { tokens } of scanTokens(host, source, { folder, nowMs: call.now })) {
      await revokeTokens(
        host,
        tokens.map(({ id }) => id),
      );
      call.signal.throwIfAborted();
    }
  }
}

export async function revokeTokens(host: Host, ids: readonly string[]): Promise<void> {
  const { factVersion } = host;
  const facts = ids.map((id) => ({
    mount: clusterMounts.token,
    factVersion,
    fact: tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false }),
  }));
  await host.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
}
