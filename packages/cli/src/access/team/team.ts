import type { Command } from 'commander';
import { command, type SessionFactory } from '../../program/command.ts';
import { buildCreateCommand } from './create.ts';
import { buildDeleteCommand } from './delete.ts';
import { buildListCommand } from './list.ts';
import { buildAddCommand, buildRemoveCommand } from './people.ts';
import { buildSetCommand } from './set.ts';
import { buildShowCommand } from './show.ts';

/** Builds the `lockstep team` command. */
export function buildTeamCommand(connect: SessionFactory): Command {
  return command('team', 'manage a team, with its people and environments', [])
    .addCommand(buildCreateCommand(connect))
    .addCommand(buildListCommand(connect))
    .addCommand(buildShowCommand(connect))
    .addCommand(buildAddCommand(connect))
    .addCommand(buildRemoveCommand(connect))
    .addCommand(buildSetCommand(connect))
    .addCommand(buildDeleteCommand(connect));
}
