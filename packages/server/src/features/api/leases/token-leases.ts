import { tokenFacts } from '@lockstep/auth/token/facts.generated';
import { tokensByAuthMountPrefix, accessorPrefix } from '@lockstep/auth/token/keys';
import { type Token, getTokenNamespace, keepIfAlive, readTokenRecord } from '@lockstep/auth/token/lookup';
import { LockstepError } from '@lockstep/contract/errors';
import type { Call } from '@lockstep/contract/engine';
import { getMountClass, readMountTable } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import { getLeaseIdSuffix } from '@lockstep/engine-system/leases/keys';
import { yieldIfTimeSliceElapsed } from '@lockstep/contract/work-budget';
import { requestDeadlineMs, keysPerExpirySweepMax } from '../../../limits.ts';
import type { LogWriter, StateReader } from '../../../request/runtime-interfaces.ts';
import { getCallScope } from '../../../request/scope.ts';

/**
 * Maximum tokens per mount scanned to list leases. Beyond it the request fails, because a truncated list would look
 * complete.
 */
const listedTokensMax = 100_000;

// As in Vault, every expiring token has a lease. The lease id is the path that issued the token, followed by a keyed
// hash of the token. The hash cannot be used to authenticate.

/** Returns the valid token of the call's namespace that a lease id refers to, if any. */
export function findTokenByLeaseId(
  runtime: StateReader,
  leaseId: string,
  call: Pick<LeaseCall, 'now' | 'namespace'>,
): Token | undefined {
  return keepIfAlive(runtime.state(clusterMounts.token), findAnyTokenByLeaseId(runtime, leaseId, call), call.now);
}

/** Like {@link findTokenByLeaseId}, but also returns a token that is invalid and not yet deleted. */
export function findAnyTokenByLeaseId(
  runtime: StateReader,
  leaseId: string,
  call: Pick<LeaseCall, 'namespace'>,
): Token | undefined {
  const [tokenId = ''] = leaseId.slice(leaseId.lastIndexOf('/') + 1).split('.', 1);
  const token = readTokenRecord(runtime.state(clusterMounts.token), tokenId);
  if (token === undefined || getTokenNamespace(token) !== call.namespace.id) return undefined;
  return token.expiresMs > 0 && getLeaseId(token) === leaseId ? token : undefined;
}

export function getLeaseId(token: Token): string {
  return `${token.path}/${token.id}${getLeaseIdSuffix(getTokenNamespace(token))}`;
}

/** A mount that issues tokens, and the key prefix of its token index. */
interface TokenSource {
  /** Mount path, such as `auth/userpass/`. */
  readonly path: string;
  readonly keys: string;
  /** Returns the token id for a key of the index. */
  readonly readId: (key: string) => string;
  readonly isOwn: (token: Token) => boolean;
}

function listTokenSources(runtime: StateReader, folder: string, call: LeaseCall): readonly TokenSource[] {
  const state = runtime.state(clusterMounts.token);
  const logins = readMountTable(runtime.state(getCallScope(call).mounts.system)).mounts.filter(
    (mount) => getMountClass(mount) === 'auth',
  );
  const sources: readonly TokenSource[] = [
    {
      path: 'auth/token/',
      keys: accessorPrefix(call.namespace.id),
      readId: (key) => Buffer.from(state.get(key) ?? []).toString(),
      isOwn: (token) => token.loginMount === '',
    },
    ...logins.map(({ id, path }): TokenSource => {
      const keys = tokensByAuthMountPrefix(id);
      return { path, keys, readId: (key) => key.slice(keys.length), isOwn: () => true };
    }),
  ];
  return sources.filter(({ path }) => path.startsWith(folder) || folder.startsWith(path));
}

/** Yields pages of expiring tokens, valid or not, issued under `folder`, which is empty or ends with a slash. */
async function* scanTokens(
  runtime: StateReader,
  { keys: prefix, readId, isOwn }: TokenSource,
  folder: string,
): AsyncGenerator<{ readonly scanned: number; readonly tokens: readonly Token[] }> {
  const state = runtime.state(clusterMounts.token);
  for (let from = prefix; ;) {
    const keys = await state.keys({ prefix, from, limit: keysPerExpirySweepMax });
    const tokens = keys.flatMap((key) => readTokenRecord(state, readId(key)) ?? []);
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
  runtime: StateReader,
  folder: string,
  call: LeaseCall,
): Promise<ReadonlySet<string>> {
  const names = new Set<string>();
  for (const source of listTokenSources(runtime, folder, call)) {
    for await (const token of scanValidTokensOfSource(runtime, source, folder, call)) {
      names.add(getChildName(getLeaseId(token), folder));
      // Stop early if `folder` is above the mount path. All of the mount's tokens then appear under the same subfolder.
      if (folder.length < source.path.length) break;
    }
  }
  return names;
}

/** Yields the valid, expiring tokens that were issued under `folder`, in no order. */
export async function* scanValidTokens(runtime: StateReader, folder: string, call: LeaseCall): AsyncGenerator<Token> {
  for (const source of listTokenSources(runtime, folder, call))
    yield* scanValidTokensOfSource(runtime, source, folder, call);
}

async function* scanValidTokensOfSource(
  runtime: StateReader,
  source: TokenSource,
  folder: string,
  call: LeaseCall,
): AsyncGenerator<Token> {
  const pacer = { yieldedAtMs: performance.now() };
  let scanned = 0;
  for await (const page of scanTokens(runtime, source, folder)) {
    await yieldIfTimeSliceElapsed(pacer);
    yield* page.tokens.filter(
      (token) => keepIfAlive(runtime.state(clusterMounts.token), token, call.now) !== undefined,
    );
    scanned += page.scanned;
    if (scanned > listedTokensMax)
      throw new LockstepError(
        'failed-precondition',
        `cannot list more than ${listedTokensMax} tokens of ${source.path}; they can still be revoked by prefix`,
      );
  }
}

function getChildName(id: string, folder: string): string {
  const rest = id.slice(folder.length);
  const slash = rest.indexOf('/');
  return slash < 0 ? rest : rest.slice(0, slash + 1);
}

/** Revokes all expiring tokens issued under a path, in batches. */
export async function revokeTokensByPrefix(runtime: LogWriter, folder: string, call: LeaseCall): Promise<void> {
  for (const source of listTokenSources(runtime, folder, call)) {
    for await (const { tokens } of scanTokens(runtime, source, folder)) {
      await revokeTokens(
        runtime,
        tokens.map(({ id }) => id),
      );
      call.signal.throwIfAborted();
    }
  }
}

export async function revokeTokens(runtime: LogWriter, ids: readonly string[]): Promise<void> {
  const { factVersion } = runtime;
  const facts = ids.map((id) => ({
    mount: clusterMounts.token,
    factVersion,
    fact: tokenFacts.encode({ type: 'tokenRevoked', id, orphansChildren: false }),
  }));
  await runtime.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
}

/** The parts of a call that lease operations use. They act only on the leases of `namespace`. */
export type LeaseCall = Pick<Call, 'now' | 'signal' | 'namespace'>;
