import { isBatchToken } from '@lockstep/auth/token/batch-token';
import { type TokenFact, tokenFacts } from '@lockstep/auth/token/facts.generated';
import { getTokenNamespace, type Token } from '@lockstep/auth/token/lookup';
import { revokeToken } from '@lockstep/auth/token/revoke-token';
import { isSessionCredential } from '@lockstep/auth/token/session-credential';
import { type Call, createRouteFactory, type Engine, type Reply } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { Secret } from '@lockstep/contract/secret';
import { rootPolicyName } from '@lockstep/policy/built-in';
import { findValidToken, resolvePermissions } from '../../../request/authorize/authenticate.ts';
import type { RuntimeFeatures } from '../../../request/runtime-features.ts';
import type { TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { isLoginRoute } from '../../../request/audit/login-failures.ts';
import { readScope } from '../../../request/scope.ts';
import { sealSessionCookie, sessionIdleSeconds, sessionPath } from '../../../request/authorize/session-cookie.ts';
import type { RequestContext } from '../../../request/admitted-request.ts';
import type { UseObserver } from '../../../request/inventory/use-recorder.ts';
import { defineRoutes } from '@lockstep/contract/built-in-route';

const route = createRouteFactory<TokenFact>();

/** A session needs `update` on this path. */
const revokeSelf = { path: 'auth/token/revoke-self' };

/** Returns the routes of the console's session. They need no policy, so that a logout cannot be denied. */
export function sessionRoutes(runtime: TokenVerifier): Engine {
  const findCallerToken = ({ presentedToken, now }: Call): Token | undefined =>
    presentedToken && findValidToken(runtime, presentedToken, now);
  return defineRoutes<TokenFact>({
    kind: 'console',
    description: 'console sessions',
    facts: tokenFacts,
    routes: [
      route.harmless({
        operation: 'write',
        path: 'console/session',
        summary: "Set the console's session cookie for the caller, or extend it",
        fields: {},
        isPublic: true,
        handle: (call) => {
          const token = findCallerToken(call);
          if (token === undefined) throw new LockstepError('denied', 'permission denied');
          const obstacle = findSessionObstacle(runtime, token);
          if (obstacle !== undefined) throw new LockstepError('failed-precondition', obstacle);
          return { reply: { data: { accessor: token.accessor, idle_ttl: sessionIdleSeconds } } };
        },
      }),
      route.harmless({
        operation: 'delete',
        path: 'console/session',
        summary: "Revoke the token of the console's session cookie, and remove the cookie",
        fields: {},
        isPublic: true,
        isPriority: true,
        allowedWhenDiskFull: true,
        handle: (call) => {
          const token = isSessionCredential(call.presentedToken) ? findCallerToken(call) : undefined;
          return revokeToken(token, { orphansChildren: false });
        },
      }),
    ],
  });
}

/** Explains why a token cannot have a session cookie. Returns undefined if it can. */
function findSessionObstacle(runtime: TokenVerifier, token: Token): string | undefined {
  if (token.policies.includes(rootPolicyName)) return 'a root token cannot have a session cookie';
  if (token.numUses > 0) return 'a limited-use token cannot have a session cookie';
  const acl = resolvePermissions(runtime, token, readScope(runtime, getTokenNamespace(token)))?.acl;
  const mayRevoke = acl?.allows(revokeSelf.path, 'update', { parameters: {}, wrapSeconds: undefined });
  // Only the revocation of the token ends a copied cookie at logout.
  return isBatchToken(token) || mayRevoke !== true
    ? 'a token that cannot revoke itself cannot have a session cookie'
    : undefined;
}

/**
 * Adds a session cookie to the response of the session route or of a console login, and removes the login's token. The
 * cookie is no part of the reply, so it cannot be wrapped and then unwrapped in another user's browser.
 */
export function attachSessionCookie(
  runtime: TokenVerifier & UseObserver,
  { request, admitted }: RequestContext,
  reply: Reply,
): ReturnType<RuntimeFeatures['attachSessionCookie']> {
  if (request.consoleMode === undefined || reply.wrapped !== undefined) return { reply };
  const { now } = admitted.call;
  const issueCookie = (token: Token): string => {
    const scope = readScope(runtime, getTokenNamespace(token));
    runtime.uses.record({
      token,
      scope,
      target: revokeSelf,
      capability: 'update',
      nowMs: now,
      address: request.remoteAddress,
    });
    return sealSessionCookie(runtime, token, now);
  };
  if (request.path === sessionPath && request.operation === 'write' && admitted.token !== undefined)
    return { reply, sessionCookie: issueCookie(admitted.token) };
  if (request.consoleMode !== 'login' || !isLoginRoute(admitted) || reply.auth === undefined) return { reply };
  const token = findValidToken(runtime, Secret.fromText(reply.auth.clientToken), now);
  if (token === undefined || findSessionObstacle(runtime, token) !== undefined) return { reply };
  return {
    reply: { ...reply, auth: { ...reply.auth, clientToken: '' } },
    sessionCookie: issueCookie(token),
  };
}
