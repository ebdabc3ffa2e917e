import type { Outcome } from '../admitted-request.ts';
import { ConflictError } from '../conflicts/conflict-error.ts';
import type { Attempt } from '../in-flight-request.ts';
import { decideAndCommit } from './commit/decide-and-commit.ts';
import { requireSpendableUse } from '../credentials/token-uses.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { getTenantId } from '../scope.ts';
import { requireWrappable } from '../credentials/wrapping-token.ts';
import { rejectPreconditions } from '../preconditions/precondition-headers.ts';

/**
 * Step 4: runs the handler and commits its decision, or sends the request to the mount's plugin. After a conflict, it
 * waits until the next attempt should start, and returns `retry`.
 */
export async function commit(runtime: Runtime, attempt: Attempt): Promise<Outcome> {
  const { request, admitted, deadline } = attempt;
  const { progress, retrier, prerequisites } = attempt.inFlight;
  // These checks precede the handler, so that a request that fails them changes nothing.
  requireWrappable(runtime, request, admitted);
  requireSpendableUse(request.path, admitted.token);
  if (admitted.mount.pluginName !== undefined) rejectPreconditions(request, 'a plugin serves its path');
  if (request.items !== undefined) rejectPreconditions(request, 'it combines several requests');

  const outcome =
    admitted.mount.pluginName === undefined
      ? await decideAndCommit(runtime, attempt)
      : await runtime.features.plugins.serve(attempt, (login) => decideAndCommit(runtime, login));

  // Only a commit has confirmed the state. A replayed reply or a conflict has not.
  if (prerequisites.unconfirmedTerm !== undefined) await prerequisites.confirmState();

  if (outcome.kind === 'completed') {
    retrier.endTurn();
    // A handler that has proposed transactions of its own, such as a revocation by prefix, is complete only now.
    // A write with a lease stays partial, because step 5 revokes the lease if it cannot deliver the credential.
    if (progress.hasWritten && outcome.leased === undefined) progress.advance('applied');
    return outcome;
  }

  // The nested requests of this attempt have request lines in the audit log. Their response lines report the conflict.
  await runtime.deferredResponses.write(admitted.reads, new ConflictError(outcome.conflict));
  const { operation, path, isPriority, lockExemption } = admitted.route;
  await retrier.waitForRetry(outcome.conflict, {
    tenant: getTenantId(admitted.scope),
    route: `${operation} ${path}`,
    deadline,
    isPriority,
    isRevocation: operation === 'delete' || lockExemption === 'revocation',
    releaseSlot: request.releaseSlot,
    signal: request.signal,
  });
  return outcome;
}
