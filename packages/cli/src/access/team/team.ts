import type { Command } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { buildCreateCommand } from './create.ts';

/** Builds the `lockstep team` command. */
export function buildTeamCommand(connect: SessionFactory): Command {
  return command('team', 'manage a team, with its people and environments', []).addCommand(buildCreateCommand(connect));
}
