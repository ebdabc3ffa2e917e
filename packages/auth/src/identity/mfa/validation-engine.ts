import { type Call, defineEngine, type Engine } from '@lockstep/contract/engine';
import { type FieldValues, objectField, textField } from '@lockstep/contract/fields';
import { LoginFailedError } from '@lockstep/contract/login-failure';
import { wasWrittenBeforeRollback } from '@lockstep/contract/rollback';
import { createBuiltInRouteFactory, type BuiltInDecision } from '@lockstep/contract/built-in-route';
import { requireExpiryOutsideStep } from '@lockstep/contract/clock-step';
import { applyIdentityFact } from '../apply.ts';
import { type IdentityFact, identityFacts } from '../facts.generated.ts';
import { pendingLoginStorageKey } from './keys.ts';
import { parseMfaPayload } from './parse-passcodes.ts';
import { derivePendingLoginId, resumeLogin } from './pending-login.ts';
import { readPendingLogin } from './records.ts';

const fields = {
  mfa_request_id: textField({ description: "ID from the login's mfa_requirement", required: true }),
  mfa_payload: objectField({ description: 'Map from method ID or name to a list with one passcode', required: true }),
};

/** The route `sys/mfa/validate`. Serve it with the state of the identity mount. */
export const mfaValidationEngine: Engine = defineEngine<IdentityFact>({
  kind: 'mfa',
  description: 'second phase of a login with MFA',
  facts: identityFacts,
  routes: [
    createBuiltInRouteFactory<IdentityFact>().harmless({
      operation: 'write',
      path: 'mfa/validate',
      summary: 'Complete a login that needs MFA',
      isPublic: true,
      fields,
      handle: continueLogin,
    }),
  ],
  apply: applyIdentityFact,
});

/** Finds the pending login. The server then checks the passcodes, as it does for a login in one request. */
function continueLogin(call: Call, input: FieldValues<typeof fields>): BuiltInDecision<IdentityFact> {
  const passcodes = parseMfaPayload(input.mfa_payload);
  const id = derivePendingLoginId(input.mfa_request_id);
  const key = pendingLoginStorageKey(id);
  const pending = readPendingLogin(call.state, id);
  if (pending === undefined) throw invalidRequestId('is unknown, has expired, or was replaced by newer logins');
  call.noteLogin({ user: pending.displayName });
  requireExpiryOutsideStep(call, pending.expiresMs);
  if (pending.expiresMs <= call.now) throw invalidRequestId('has expired');
  if (pending.isCompleted && call.supersedes === undefined) throw invalidRequestId('was already validated');
  if (wasWrittenBeforeRollback(call, key)) throw invalidRequestId('predates a restore or recovery');
  const { entityId, mountId, path, address } = pending;
  return {
    login: resumeLogin(pending),
    builtIn: { kind: 'validate-mfa', validation: { pendingLoginId: id, entityId, mountId, path, address, passcodes } },
    reply: {},
  };
}

export function invalidRequestId(reason: string): LoginFailedError {
  return new LoginFailedError('invalid-input', 'invalid request ID; log in again', `the MFA request ${reason}`);
}
