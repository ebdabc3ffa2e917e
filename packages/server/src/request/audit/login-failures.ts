import { mfaValidationEngine } from '@lockstep/auth/identity/mfa/validation-engine';
import { LockstepError } from '@lockstep/contract/errors';
import { LoginFailedError, LoginPendingError, type LoginRoleAndUser } from '@lockstep/contract/login-failure';
import { NamespaceId } from '@lockstep/contract/ids';
import { type Logger, toErrorLogFields } from '../../telemetry/log.ts';
import { LogRateLimiter } from '../../telemetry/log-rate-limiter.ts';
import type { AdmittedRequest } from '../admitted-request.ts';
import type { ApiRequest } from '../api-request.ts';
import { redactInputs } from './redact-inputs.ts';

/**
 * Maximum number of failed logins logged per minute, so that clients cannot flood the log. Logins with a known role or
 * user are counted separately from the rest.
 */
export const loginFailuresLoggedPerMinuteMax = 60;
/**
 * Maximum number of failed logins kept in memory. Logins with a known role or user are counted separately from the
 * rest.
 */
const loginFailuresKeptMax = 500;
/** Maximum length of the role, user and reason of a failed login. */
const loginFailureTextLengthMax = 256;

/** A failed login as operators see it. It omits the request path, which may contain a password typed as a username. */
export type LoginFailure = {
  /** Request id, as in the audit log. */
  readonly request: string;
  /** Ids of the login's namespace and its ancestors, whose administrators may see the failure. */
  readonly visibleIn: readonly NamespaceId[];
  /** Path of the auth mount from the root namespace. */
  readonly mount: string;
  readonly method: string;
  readonly client: string;
  /** Empty if the login named no existing role. */
  readonly role: string;
  /** Empty if the user is unknown or was not verified. */
  readonly user: string;
  readonly reason: string;
};

export type RecordedLoginFailure = Omit<LoginFailure, 'visibleIn'> & { readonly time: string };

/** Reports whether the request is a step of a login. */
export function isLoginRoute({ engine, route }: Pick<AdmittedRequest, 'engine' | 'route'>): boolean {
  return route.isPublic && (engine.class === 'auth' || engine === mfaValidationEngine);
}

/** Describes the failure of a login at any auth method. Returns undefined for other requests. */
export function describeLoginFailure(
  request: ApiRequest,
  { engine, route, mount, fields, scope }: AdmittedRequest,
  subject: LoginRoleAndUser,
  error: unknown,
): LoginFailure | undefined {
  if (!isLoginRoute({ engine, route }) || error instanceof LoginPendingError) return undefined;
  const truncate = (text = ''): string => text.slice(0, loginFailureTextLengthMax).toWellFormed();
  return {
    request: request.requestId,
    visibleIn: [...scope.ancestors, scope.id],
    mount: scope.path + mount.view.path,
    method: mount.pluginName ?? engine.kind,
    client: request.remoteAddress,
    role: truncate(subject.role),
    user: truncate(subject.user),
    reason: truncate(
      mount.pluginName === undefined ? getReason(error, Object.values(fields)) : getPluginReason(error, request),
    ),
  };
}

/** A plugin may repeat any part of the request, with or without quotes. */
function getPluginReason(error: unknown, { path, data }: ApiRequest): string {
  if (error instanceof LoginFailedError) return error.reason;
  const name = path.slice(path.lastIndexOf('/') + 1);
  return redactInputs(getReason(error, []), [name === 'login' ? '' : name, data]);
}

function getReason(error: unknown, inputs: readonly unknown[]): string {
  if (error instanceof LoginFailedError) return error.reason;
  if (!(error instanceof LockstepError)) return 'internal error';
  // Remove quoted request values, such as an unknown role name, from the error message. A mistyped value could be a
  // password.
  const message = inputs.reduce<string>(
    (text, input) => (typeof input === 'string' ? text.replaceAll(`"${input}"`, '"…"') : text),
    error.message,
  );
  const { cause } = toErrorLogFields(error);
  return cause === undefined ? message : `${message}: ${cause}`;
}

/**
 * Logs a node's failed logins and keeps the latest in memory. Failures that name an existing role or user are limited
 * separately, so that a flood of logins with random names cannot push them out.
 */
export class LoginFailureLog {
  readonly #log: Pick<Logger, 'warn'>;
  readonly #wallMs: () => number;
  readonly #identified = createFailureGroup();
  readonly #unidentified = createFailureGroup();

  constructor(log: Pick<Logger, 'warn'>, wallMs: () => number) {
    this.#log = log;
    this.#wallMs = wallMs;
  }

  record({ visibleIn, ...failure }: LoginFailure): void {
    const { recent, limiter } = failure.role === '' && failure.user === '' ? this.#unidentified : this.#identified;
    recent.push({ visibleIn, failure: { time: new Date(this.#wallMs()).toISOString(), ...failure } });
    if (recent.length > loginFailuresKeptMax) recent.shift();
    const admitted = limiter.admit(performance.now());
    if (admitted !== undefined) this.#log.warn('login-failed', { ...failure, ...admitted });
  }

  /** Returns the latest failures in a namespace and its descendants, oldest first. */
  listRecent(namespace: NamespaceId): readonly RecordedLoginFailure[] {
    return [...this.#identified.recent, ...this.#unidentified.recent]
      .filter(({ visibleIn }) => visibleIn.includes(namespace))
      .map(({ failure }) => failure)
      .sort((one, other) => Date.parse(one.time) - Date.parse(other.time));
  }
}

function createFailureGroup(): {
  readonly recent: (Pick<LoginFailure, 'visibleIn'> & { readonly failure: RecordedLoginFailure })[];
  readonly limiter: LogRateLimiter;
} {
  return { recent: [], limiter: new LogRateLimiter(loginFailuresLoggedPerMinuteMax, 60_000) };
}
