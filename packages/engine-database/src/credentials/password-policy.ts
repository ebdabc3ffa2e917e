import { defaultPasswordPolicy, type PasswordPolicy } from '@lockstep/contract/generate-password';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import type { Connection, Setting } from '../facts.generated.ts';

/** Returns the role's password policy, falling back to the connection's and then to Vault's default. */
export function resolvePasswordPolicy(
  call: Pick<Call, 'passwordPolicy'>,
  connection: Pick<Connection, 'passwordPolicy'>,
  settings: readonly Setting[] = [],
): PasswordPolicy {
  const name = settings.find((setting) => setting.name === 'password_policy')?.value || connection.passwordPolicy;
  if (name === '') return defaultPasswordPolicy;
  try {
    return call.passwordPolicy(name);
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'not-found')
      throw new LockstepError(
        'failed-precondition',
        `there is no password policy "${name}" under sys/policies/password`,
      );
    throw error;
  }
}
