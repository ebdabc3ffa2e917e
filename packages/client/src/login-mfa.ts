import type { Client, JsonObject, Outcome, RequestOptions } from './client.ts';

/** A TOTP method that can satisfy a login enforcement. */
export interface MfaChallenge {
  readonly methodId: string;
  /** Empty if the method has no name. */
  readonly methodName: string;
  readonly enforcement: string;
}

/** Returns the current code for a method, or undefined to be asked for the enforcement's next method. */
export type PasscodeProvider = (challenge: MfaChallenge) => string | undefined | Promise<string | undefined>;

/** A login that awaits a second factor. */
export interface PendingMfaLogin {
  readonly requestId: string;
  /** The alternatives of each enforcement. */
  readonly constraints: readonly (readonly MfaChallenge[])[];
}

/**
 * Completes a login that needs MFA. Any other outcome is returned unchanged.
 *
 * @param outcome - The outcome of `client.request` for a login path.
 * @returns The outcome of `sys/mfa/validate`, whose `auth` has the token. After a wrong code, call the function again
 * with the same `outcome`.
 * @example
 * const first = await client.request('write', 'auth/userpass/login/ann', { password });
 * const { auth } = requireApplied(await completeMfaLogin(client, first, () => promptForCode()));
 */
export async function completeMfaLogin(
  client: Pick<Client, 'request'>,
  outcome: Outcome,
  getPasscode: PasscodeProvider,
  options?: RequestOptions,
): Promise<Outcome> {
  const pending = outcome.kind === 'applied' ? parsePendingMfaLogin(outcome.auth) : undefined;
  if (pending === undefined) return outcome;
  return await client.request('write', 'sys/mfa/validate', await buildMfaValidation(pending, getPasscode), options);
}

/** Parses the `auth` object of a login response. Returns undefined if the login needs no second factor. */
export function parsePendingMfaLogin(auth: JsonObject | undefined): PendingMfaLogin | undefined {
  const { mfa_request_id: requestId, mfa_constraints: constraints } = toObject(auth?.['mfa_requirement']);
  if (typeof requestId !== 'string') return undefined;
  return {
    requestId,
    constraints: Object.entries(toObject(constraints)).map(([enforcement, constraint]) =>
      [toObject(constraint)['any'] ?? []]
        .flat()
        .map(toObject)
        .map(({ id, name }) => ({ methodId: toText(id), methodName: toText(name), enforcement })),
    ),
  };
}

/** Asks for one passcode for each enforcement, and returns the body for `sys/mfa/validate`. */
export async function buildMfaValidation(pending: PendingMfaLogin, getPasscode: PasscodeProvider): Promise<JsonObject> {
  const passcodes = new Map<string, readonly string[]>();
  for (const challenges of pending.constraints)
    for (const challenge of challenges) {
      if (challenges.some(({ methodId }) => passcodes.has(methodId))) break;
      const passcode = await getPasscode(challenge);
      if (passcode !== undefined) passcodes.set(challenge.methodId, [passcode]);
    }
  return { mfa_request_id: pending.requestId, mfa_payload: Object.fromEntries(passcodes) };
}

function toObject(value: unknown): { readonly [name: string]: unknown } {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}

function toText(value: unknown): string {
  return typeof value === 'string' ? value : '';
}
