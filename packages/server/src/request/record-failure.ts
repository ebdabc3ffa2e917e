import type { LoginFailure } from './audit/login-failures.ts';
import type { Runtime } from './runtime/runtime.ts';
import type { ScopedRequest } from './scope.ts';
import { describeServiceDenial } from './services/service-denials.ts';

/** Keeps a failed login for operators, and a service's denial for its owner. */
export function recordFailure(
  runtime: Runtime,
  request: ScopedRequest,
  failure: { readonly error: unknown; readonly login: LoginFailure | undefined; readonly nowMs: number },
): void {
  if (failure.login !== undefined) runtime.loginFailures.record(failure.login);
  const denial = describeServiceDenial({ ...failure, request, token: runtime.audit.findCallerToken(request) });
  if (denial !== undefined) runtime.serviceDenials.record(denial);
}
