import { getErrorMessage } from '@lockstep/contract/errors';
import { requireTeamName } from '@lockstep/service/team-names';
import { createLocalError } from '../../program/failure.ts';

/** Checks a team's name before it becomes part of a path. */
export function parseTeamName(name: string): string {
  try {
    return requireTeamName('team', name);
  } catch (error) {
    throw createLocalError(getErrorMessage(error), 'Give a name such as shop.');
  }
}
