import { trimLineEnds } from '@lockstep/client/text-decoding';
import { getLoginField, type LoginInput } from '../login/login-input.ts';
import { createLocalError } from '../../program/failure.ts';

/** Returns the password in `field`, or asks for it twice. It removes a file's line end, which nobody could type. */
export async function readNewPassword(input: LoginInput, field: string): Promise<string> {
  const given = getLoginField(input, field);
  if (given !== undefined) return trimLineEnds(given);
  const { promptHidden } = input.session.terminal;
  if (promptHidden === undefined)
    throw createLocalError('there is no terminal to ask for the new password', `Add ${field}=@FILE or ${field}=-.`);
  const password = await promptHidden('New password, at least 8 characters (will be hidden): ');
  if (password === (await promptHidden('Repeat it: '))) return password;
  throw createLocalError('the passwords differ', 'Nothing was changed. Run the command again.');
}
