import type { Command } from 'commander';
import { command, connectToRootNamespace, type SessionFactory } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { buildRaftAutopilotCommand } from './cluster-autopilot.ts';
import { buildKeyShareCommands } from './key-shares.ts';
import { buildKeyringCommands } from './keyring.ts';
import { buildSealCommands } from './seal.ts';
import { buildSnapshotCommand } from './snapshot.ts';

/** Builds the `lockstep operator` command, which offers commands under the names that Vault uses. */
export function buildOperatorCommand(connect: SessionFactory, terminal: Terminal): Command {
  const connectToCluster = connectToRootNamespace(connect);
  const operator = command('operator', 'Vault-compatible names for init, unseal, seal, snapshots and autopilot', []);
  for (const build of [buildSealCommands, buildKeyShareCommands, buildKeyringCommands])
    for (const cmd of build(connectToCluster)) if (cmd.name() !== 'status') operator.addCommand(cmd);
  const raft = command('raft', 'snapshots and autopilot', ['lockstep operator raft snapshot save backup.snapshot'])
    .addCommand(buildSnapshotCommand(connect, terminal))
    .addCommand(buildRaftAutopilotCommand(connectToCluster));
  return operator.addCommand(raft);
}
