import { isClientError, LockstepError } from '@lockstep/contract/errors';
import { keysPerDecisionMax, ReadSet } from '@lockstep/contract/read-set';
import { withWorkBudget } from '@lockstep/contract/work-budget';
import type { TransactionExpectation } from '../../../apply/transaction.ts';
import type { AdmittedRequest } from '../../admitted-request.ts';
import type { Attempt } from '../../in-flight-request.ts';
import { isEmptyReadResult } from '../../response-format.ts';
import { resolveRoute } from '../../routing/resolve-request.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import { findScope, getTurnKey, type ScopedRequest } from '../../scope.ts';
import { admitRequest } from '../admission/admit-request.ts';
import { createUncheckableError, parsePreconditions } from '../../precondition-headers.ts';
import {
  digestState,
  findSiblingRoute,
  isAbsence,
  isComparable,
  type ObservedState,
  openStateToken,
  type ReadResult,
} from './state-token.ts';

/**
 * Checks a write's preconditions against the current state. Returns the expectations under which they still hold when
 * the write is applied. If one of those fails, the next attempt checks again, so a change that the author could not
 * have seen, such as that of another mount in the same record, costs only a retry.
 *
 * @throws {LockstepError} `precondition-unmet`, or `denied` if the caller may no longer make a token's read.
 */
export async function checkPreconditions(
  runtime: Runtime,
  attempt: Attempt,
): Promise<readonly TransactionExpectation[]> {
  const { request, admitted } = attempt;
  if (admitted.route.isPublic) throw createUncheckableError('its path needs no token');
  const preconditions = parsePreconditions(request);
  const states = preconditions.tokens.map((token) => openStateToken(runtime, token));
  const expects: TransactionExpectation[] = [];
  const add = (more: readonly TransactionExpectation[]): void => {
    requireWithinLimit(expects.length + more.length);
    expects.push(...more);
  };
  for (const state of states) add(await requireSameState(runtime, attempt, state));
  if (preconditions.onlyCreates) add(await requireAbsent(runtime, attempt));
  return expects;
}

/** Repeats a read as the write's caller. Without that authorization, a token would reveal when its object changes. */
async function requireSameState(
  runtime: Runtime,
  { request, now, deadline }: Attempt,
  { namespace, operation, path, query, digest }: ObservedState,
): Promise<readonly TransactionExpectation[]> {
  const scope = findScope(runtime, namespace);
  if (scope === undefined) throw createStaleError(path);
  const { readExactData: _, rawBody: _body, expectedMount: _mount, ...origin } = request;
  const read: ScopedRequest = { ...origin, scope, operation, path, data: query, wrapTtl: undefined };
  runtime.features.externalTokens.shareResolvedToken(request, read);
  const resolution = resolveRoute(runtime, read);
  let admitted: AdmittedRequest;
  try {
    admitted = admitRequest(runtime, read, resolution, { now, deadline });
  } catch (error) {
    if (!(error instanceof LockstepError) || !isClientError(error)) throw error;
    // The mount is gone, or has another engine now.
    if (error.code !== 'denied') throw createStaleError(path);
    const message = `permission denied: the precondition of this request needs ${operation} access to "${path}"`;
    throw new LockstepError('denied', message, { cause: error, subcode: error.subcode });
  }
  if (!isComparable(admitted)) throw createStaleError(path);
  const result = await runRead(runtime, admitted);
  if (digestState(admitted, result) !== digest) throw createStaleError(path);
  return [...admitted.expects, admitted.mountsUnchanged, ...admitted.reads.take<never>([])];
}

/** Asks the route whether its target exists, or else reads the same path with the server's authority. */
async function requireAbsent(runtime: Runtime, attempt: Attempt): Promise<readonly TransactionExpectation[]> {
  const { request, admitted } = attempt;
  const reads = new ReadSet();
  const state = runtime.trackReads(reads, () => runtime.state(admitted.mount.view.id));
  const call = { ...admitted.call, state };
  const exists = admitted.route.replacesObject ?? admitted.route.exists;
  const isPresent =
    exists === undefined
      ? await hasReadResult(runtime, request, { ...admitted, call, reads })
      : runtime.trackReads(reads, () => exists(call, admitted.fields as never));
  if (isPresent) {
    const object = admitted.route.replacesObject === undefined ? `"${request.path}"` : `an object with this name`;
    const message = `${object} already exists; nothing was changed, choose another name`;
    throw new LockstepError('precondition-unmet', message, { subcode: 'exists' });
  }
  return reads.take<never>([]);
}

async function hasReadResult(runtime: Runtime, request: ScopedRequest, write: AdmittedRequest): Promise<boolean> {
  const read = resolveRoute(runtime, { ...request, operation: 'read', data: {}, readExactData: () => ({}) });
  if (read.kind !== 'route' || read.route !== findSiblingRoute(write, 'read') || !isComparable(read))
    throw createUncheckableError('its path does not name an object');
  const parsed = read.parse();
  if (parsed.kind === 'refused') throw parsed.error;
  const result = await runRead(runtime, { ...write, route: read.route, fields: parsed.values });
  return 'reply' in result && !isEmptyReadResult('read', result.reply);
}

async function runRead(
  runtime: Runtime,
  { route, call, fields, reads, scope, token }: AdmittedRequest,
): Promise<ReadResult> {
  const key = getTurnKey(scope, token?.id);
  const turns = { key, wait: (): Promise<void> => runtime.scheduler.waitForTurn(key) };
  try {
    const { reply } = await runtime.trackReadsAsync(reads, () =>
      withWorkBudget(() => route.handle(call, fields as never), turns),
    );
    return { reply: typeof reply === 'function' ? reply([]) : reply };
  } catch (error) {
    if (isAbsence(error)) return { error };
    throw error;
  }
}

/** Every node checks all expectations of a transaction in one step of its event loop. */
function requireWithinLimit(count: number): void {
  if (count <= keysPerDecisionMax) return;
  throw new LockstepError(
    'too-large',
    `the preconditions of this request depend on more than ${keysPerDecisionMax} stored records; nothing was changed, name fewer or smaller reads`,
  );
}

function createStaleError(path: string): LockstepError {
  const message = `"${path}" has changed since it was read; nothing was changed, read it again`;
  return new LockstepError('precondition-unmet', message, { subcode: 'stale' });
}
