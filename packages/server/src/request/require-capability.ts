import type { Capability } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { TimeMs } from '@lockstep/contract/ids';
import { authenticateRequest } from './authenticate.ts';
import { requireAllowedByPolicy } from './require-allowed.ts';
import { consumeTokenUseOnFailure, consumeTokenUse } from './token-uses.ts';
import { getRequestDeadline } from '../apply/wait.ts';
import type { SealController } from '../apply/seal-controller.ts';
import type { Host } from './host.ts';
import { type MaybeScopedRequest, requireAvailableScope, rootScope } from './scope.ts';

/** The parts of a node that authorize a route handled outside the request pipeline. */
export interface AuthContext {
  readonly host: Host;
  readonly sealController: SealController;
}

/**
 * Authorizes a request that the node handles outside the request pipeline. On success, writes the request's audit entry
 * and consumes one use of a limited-use token.
 *
 * @returns The cluster time.
 * @throws {LockstepError} `denied` unless the token's policies allow the request; `sealed` if the node is sealed.
 */
export async function requireCapability(
  node: AuthContext,
  request: MaybeScopedRequest,
  capabilities: readonly Capability[],
): Promise<TimeMs> {
  if (!node.sealController.hasKeys) throw new LockstepError('sealed', 'Vault is sealed');
  if (request.token === undefined) throw new LockstepError('denied', 'missing client token');
  const deadline = getRequestDeadline(request, performance.now());
  const now = await node.host.confirmRead(deadline);
  const { scope = rootScope } = request;
  const caller = authenticateRequest(node.host, request, scope, now);
  requireAvailableScope(node.host, scope);
  try {
    if (caller === undefined) throw new LockstepError('denied', 'permission denied');
    requireAllowedByPolicy(node.host, request, {
      acl: caller.acl,
      now,
      anyOf: capabilities.filter((capability) => capability !== 'sudo'),
      needsSudo: capabilities.includes('sudo'),
      canWrap: false,
    });
  } catch (error) {
    throw await consumeTokenUseOnFailure(node.host, request, { now, deadline }, error);
  }
  const { token } = caller;
  await node.host.audit.beginLocal(request, token);
  await consumeTokenUse(node.host, token, deadline);
  return now;
}
