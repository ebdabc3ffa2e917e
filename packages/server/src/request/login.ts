import { identityFacts } from '@lockstep/auth/identity/facts.generated';
import { resolveLoginEntity } from '@lockstep/auth/identity/log-in-entity';
import { previewStateAfterFacts } from '@lockstep/auth/identity/preview-facts';
import type { Identity } from '@lockstep/auth/identity/read-identity';
import { issueLoginToken, type LoginToken } from '@lockstep/auth/token/issue-login';
import { withIdentityPolicies } from '@lockstep/auth/token/replies';
import type { Call, LoginGrant, MountView } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import type { MfaValidation } from '@lockstep/contract/login-mfa';
import { findMountByPath } from '@lockstep/engine-system/mount-table';
import { clusterMounts } from '@lockstep/storage/mounts';
import type { FactRecord, TransactionExpectation } from '../apply/transaction.ts';
import type { ApiRequest } from './api-request.ts';
import { listIdentityPolicies, readIdentity } from './authenticate.ts';
import type { Host } from './host.ts';
import { type AcceptedLogin, checkLoginMfa, type LoginOrigin } from './login-mfa.ts';
import { getCallScope, type Scope } from './scope.ts';

/** The result of a login, with the facts and preconditions that store it. */
export interface LoginFacts {
  readonly facts: readonly FactRecord[];
  readonly expects: readonly TransactionExpectation[];
  /** The token, or the MFA requirement in its place. Undefined if the login is denied. */
  readonly login: LoginToken | undefined;
  /** An error to return after the facts are recorded. */
  readonly refusal: LockstepError | undefined;
  /** True if the result depends on a passcode. Later checks must then treat a correct and a wrong one alike. */
  readonly hasCheckedPasscode: boolean;
}

/** The entity of a login, with the facts that create or update it. */
interface LoginEntity extends Pick<LoginFacts, 'facts'> {
  /** Empty if the login has no entity. */
  readonly entityId: string;
  /** The identity after this login has updated its group memberships. */
  readonly identity: Identity | undefined;
}

/** Resolves the entity of a login, enforces MFA, and issues the token. */
export function buildLoginFacts(
  host: Host,
  accepted: Omit<AcceptedLogin, 'origin' | 'identity'> & { readonly path: string },
): LoginFacts {
  const { request, call, grant, validation } = accepted;
  const origin =
    validation === undefined
      ? { mount: call.mount, path: accepted.path, address: request.remoteAddress }
      : findOrigin(host, getCallScope(call), validation);
  const entity =
    validation === undefined
      ? findOrCreateLoginEntity(host, { call, mount: { view: call.mount } }, grant)
      : requireEnabledEntity(host, getCallScope(call), validation.entityId);
  const { entityId, identity } = entity;
  const { now, random } = call;
  const tokens = host.state(clusterMounts.token);
  // Build the token before the MFA check, so that a login that cannot succeed fails in its first phase.
  const token = issueLoginToken({ tokens, host: host.tokens, ...origin, login: grant, entityId, now, random });
  rejectIdempotentBatchLogin(request, token);
  const mfa = checkLoginMfa(host, { ...accepted, origin, identity });
  const facts = [...entity.facts, ...mfa.facts];
  const expects = mfa.expects;
  if (mfa.kind === 'denied')
    return { facts, expects, login: undefined, refusal: mfa.refusal, hasCheckedPasscode: true };
  const result = { facts, expects, refusal: undefined, hasCheckedPasscode: mfa.kind === 'allowed' && mfa.isEnforced };
  if (mfa.kind === 'pending') return { ...result, login: mfa.response };
  const auth = withIdentityPolicies(token.auth, listIdentityPolicies(identity));
  const login = { ...token, auth, warnings: [...token.warnings, ...mfa.warnings] };
  if (token.record === undefined) return { ...result, login };
  const mount = clusterMounts.token;
  return {
    ...result,
    facts: [...facts, { mount, factVersion: host.factVersion, fact: token.record.fact }],
    expects: [{ ...token.record.expect, mount }, ...expects],
    login,
  };
}

/** Finds or creates the entity for a login. */
export function findOrCreateLoginEntity(
  host: Host,
  { call, mount }: { readonly call: Call; readonly mount: { readonly view: MountView } },
  login: Pick<LoginGrant, 'alias' | 'groups'>,
): LoginEntity {
  const scope = getCallScope(call);
  const state = host.state(scope.mounts.identity);
  const { accessor: mountAccessor } = mount.view;
  const { entityId, facts } = resolveLoginEntity({
    state,
    mountAccessor,
    login,
    now: call.now,
    random: call.random,
  });
  const { factVersion } = host;
  const preview = previewStateAfterFacts(state, facts, factVersion);
  return {
    entityId,
    identity: readIdentity(host, scope, entityId, preview),
    facts: facts.map((fact) => ({ mount: scope.mounts.identity, factVersion, fact: identityFacts.encode(fact) })),
  };
}

function findOrigin(host: Host, scope: Scope, { mountId, path, address }: MfaValidation): LoginOrigin {
  const mount = findMountByPath(host.state(scope.mounts.system), path)?.view;
  if (mount?.id !== mountId)
    throw new LockstepError('failed-precondition', 'the auth method of this login was disabled or moved; log in again');
  return { mount, path, address };
}

function requireEnabledEntity(host: Host, scope: Scope, entityId: string): LoginEntity {
  const identity = readIdentity(host, scope, entityId, host.state(scope.mounts.identity));
  if (identity === undefined || identity.entity.isDisabled)
    throw new LoginFailedError('denied', 'permission denied', `the entity ${entityId} was disabled or deleted`);
  return { entityId, identity, facts: [] };
}

/** Rejects an idempotency key for a batch token. The token is not stored, so a retry could not revoke it. */
function rejectIdempotentBatchLogin(request: ApiRequest, token: LoginToken): void {
  if (token.record === undefined && request.idempotencyKey !== undefined)
    throw new LockstepError(
      'invalid-input',
      'an idempotency key cannot be honoured for a batch token: leave the key out',
      { field: 'idempotency-key' },
    );
}
