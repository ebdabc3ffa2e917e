import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { diffExternalGroupMemberships } from '@lockstep/auth/identity/log-in-entity';
import { requirePoliciesGranted } from '@lockstep/auth/token/issue-login';
import type { Token } from '@lockstep/auth/token/lookup';
import type { LoginRenewalResult } from '@lockstep/auth/token/token-runtime';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { TimeMs, MountId } from '@lockstep/contract/ids';
import { ignoreConflicts } from '@lockstep/contract/read-set';
import { requestDeadlineMs } from '../../limits.ts';
import type { EngineRunner, LogWriter } from '../runtime-interfaces.ts';
import { findIssuingEngine } from '../routing/resolve-mount.ts';
import { getCallScope, getRoutingState } from '../scope.ts';

/**
 * Asks a token's auth method whether the login is still valid, and checks that it still grants the token's policies.
 * The check is made here so that no auth method can omit it.
 */
export async function renewLoginToken(
  runtime: EngineRunner,
  options: { readonly call: Call; readonly token: Token; readonly seconds: number },
): Promise<LoginRenewalResult> {
  const { call, token, seconds } = options;
  const mount = findIssuingEngine(runtime, getRoutingState(runtime, getCallScope(call).mounts), token.loginMount);
  if (mount?.engine.renew === undefined)
    throw new LockstepError(
      'failed-precondition',
      'the auth method that issued this token was disabled or does not support renewal',
    );
  // The auth method may call another system, and `leaveGroups` records a transaction.
  await runtime.waitForPrerequisites();
  const decision = await mount.engine.renew(runtime.createNestedCall(call, mount.view), {
    payload: token.loginPayload,
    issuedMs: TimeMs(token.createdMs),
    expiresMs: token.expiresMs,
    incrementSeconds: seconds,
  });
  if (decision.login === undefined) throw new Error(`${mount.engine.kind} renews a login without granting it`);
  await leaveGroups(runtime, getCallScope(call).mounts.identity, {
    entityId: token.entityId,
    mountAccessor: mount.view.accessor,
    groups: decision.login.groups,
  });
  requirePoliciesGranted(token, decision.login);
  const warnings = typeof decision.reply === 'function' ? [] : (decision.reply.warnings ?? []);
  return { mount: mount.view, login: decision.login, warnings };
}

/**
 * Removes the entity from external groups that the auth method no longer reports. The removal persists even if the
 * token renewal fails. Never adds groups, because some auth methods report stale groups from the original login.
 */
async function leaveGroups(
  runtime: LogWriter,
  mount: MountId,
  reported: Parameters<typeof diffExternalGroupMemberships>[1],
): Promise<void> {
  const state = ignoreConflicts(runtime.state(mount), 'leaving a group twice is harmless');
  const facts = diffExternalGroupMemberships(state, reported)
    .filter(({ removed }) => removed.length > 0)
    .map((fact) => ({ mount, factVersion: runtime.factVersion, fact: identityFacts.encode({ ...fact, added: [] }) }));
  await runtime.recordFacts({ facts, expects: [] }, performance.now() + requestDeadlineMs);
}
