import {
  buildMfaValidation,
  type PasscodeProvider,
  parsePendingMfaLogin,
  type PendingMfaLogin,
} from '@lockstep/client/login-mfa';
import { shell } from '@lockstep/contract/command-line';
import type { NodeResponse } from '../../connection/node-response.ts';
import type { CommandSession } from '../../program/command.ts';
import { CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';

/** Number of codes that a user may type for one login. It is below the default that starts a lockout. */
const promptsMax = 3;

/** Parses `--mfa` values of the form `METHOD:[passcode=]CODE` into codes by method ID or name. */
export function parseMfaOptions(values: readonly string[]): ReadonlyMap<string, string> {
  return new Map(
    values.map((value) => {
      const [, method, code] = /^(.+):(?:passcode=)?([^:]+)$/.exec(value) ?? [];
      if (method === undefined || code === undefined)
        throw createLocalError('--mfa must be METHOD:CODE', 'METHOD is the ID or name of the MFA method.');
      // The API qualifies a name with its namespace, as in `team/app`, but a login's response does not.
      return [method.slice(method.lastIndexOf('/') + 1), code];
    }),
  );
}

/** Completes a login that needs MFA, with the given codes or by prompting. Returns any other response unchanged. */
export async function completeLogin(
  { api, terminal }: CommandSession,
  response: NodeResponse,
  codes: ReadonlyMap<string, string>,
): Promise<NodeResponse> {
  const pending = parsePendingMfaLogin(response.auth);
  if (pending === undefined) return response;
  const validate = async (getPasscode: PasscodeProvider): Promise<NodeResponse> =>
    await api.withToken(undefined).call('write', 'sys/mfa/validate', await buildMfaValidation(pending, getPasscode));
  if (codes.size > 0)
    return await validate(
      ({ methodId, methodName }) => codes.get(methodId) ?? codes.get(methodName.slice(methodName.lastIndexOf('/') + 1)),
    );
  const { promptHidden } = terminal;
  if (promptHidden === undefined) throw createMissingCodeError(pending);
  for (let attempt = 1; ; attempt++) {
    try {
      return await validate(async ({ methodId, methodName }) => {
        const typed = await promptHidden(`Code for MFA method ${methodName || methodId} (will be hidden): `);
        // Authenticator apps show a code in groups of digits.
        return typed.replaceAll(/\s/g, '') || undefined;
      });
    } catch (error) {
      if (!(error instanceof CliError) || error.status !== 403 || attempt === promptsMax) throw error;
      terminal.printError(`${error.message}\n\n`);
    }
  }
}

function createMissingCodeError({ constraints }: PendingMfaLogin): CliError {
  const choices = constraints.map((challenges) =>
    challenges.map(({ methodId, methodName }) => shell`--mfa=${methodName || methodId}:CODE`).join(' or '),
  );
  return new CliError(
    remoteErrorExitCode,
    'this login needs a one-time code',
    `Log in on a terminal, or add ${[...new Set(choices)].join(', and ')}`,
  );
}
