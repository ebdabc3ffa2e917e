import { createLocalError } from './failure.ts';
import type { Terminal } from './terminal.ts';

/**
 * Asks the user to confirm an action, such as `delete 2 resources`.
 *
 * @throws {CliError} If the user declines, or stdin is not a terminal.
 */
export async function requireConfirmation(terminal: Terminal, action: string): Promise<void> {
  const answer = await terminal.prompt?.(`${action.charAt(0).toUpperCase()}${action.slice(1)}? Type yes to continue: `);
  if (answer?.trim() !== 'yes')
    throw createLocalError(
      `this would ${action}, and was not confirmed`,
      'Nothing was changed. In a script, pass --yes.',
    );
}
