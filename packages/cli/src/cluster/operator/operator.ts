import type { Command } from 'commander';
import { getObjectField, isJsonObject } from '@lockstep/contract/json';
import { command, connectToRootNamespace, type SessionFactory } from '../../program/command.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { formatUnwrappedTable } from '../../program/terminal-width.ts';
import type { Terminal } from '../../program/terminal.ts';
import { buildInitCommand } from '../init/init.ts';
import { buildRaftAutopilotCommand } from '../members/cluster-autopilot.ts';
import { buildKeyShareCommands } from '../seal/key-shares.ts';
import { buildKeyringCommands } from '../seal/keyring.ts';
import { buildSealCommands } from '../seal/seal.ts';
import { buildSnapshotCommand } from '../snapshot/snapshot.ts';

/** Builds the `lockstep operator` command, which offers commands under the names that Vault uses. */
export function buildOperatorCommand(connect: SessionFactory, terminal: Terminal): Command {
  const connectToCluster = connectToRootNamespace(connect);
  const operator = command('operator', 'Vault-compatible names for init, unseal, seal, snapshots and autopilot', []);
  operator.addCommand(buildInitCommand(connectToCluster, terminal));
  for (const build of [buildSealCommands, buildKeyShareCommands, buildKeyringCommands])
    for (const cmd of build(connectToCluster, terminal)) operator.addCommand(cmd);
  const raft = command('raft', 'peers, snapshots and autopilot', [
    'lockstep operator raft snapshot save backup.snapshot',
  ])
    .addCommand(listPeers(connectToCluster))
    .addCommand(buildSnapshotCommand(connect, terminal))
    .addCommand(buildRaftAutopilotCommand(connectToCluster));
  return operator.addCommand(raft);
}

function listPeers(connect: SessionFactory): Command {
  return command('list-peers', 'list the Raft peers; cluster members also shows their names and health', [])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('read', 'sys/storage/raft/configuration');
      const rows = [getObjectField(data, 'config')?.['servers']]
        .flat()
        .filter(isJsonObject)
        .map(({ node_id: id, address, leader, voter }) =>
          [id, address, leader === true ? 'leader' : 'follower', voter].map(formatValue),
        );
      terminal.print(
        format === 'json' ? formatJson(body) : formatUnwrappedTable(['Node', 'Address', 'State', 'Voter'], rows),
      );
    });
}
