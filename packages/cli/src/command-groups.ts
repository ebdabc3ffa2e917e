import type { Command } from 'commander';
import type { SessionFactory } from './command.ts';
import type { Terminal } from './terminal.ts';

/** What the commands of a group are built from. */
export interface CommandContext {
  readonly terminal: Terminal;
  readonly connect: SessionFactory;
  /** Like `connect`, for commands that act on a node or the whole cluster instead of a namespace. */
  readonly connectToCluster: SessionFactory;
  readonly exitWith: (code: number) => void;
}

/** Top-level commands that are loaded together. */
export interface CommandGroup {
  /** The names of the commands that `load` returns. */
  readonly names: readonly string[];
  readonly load: (context: CommandContext) => Promise<Command | readonly Command[]>;
}

/**
 * Every top-level command, in the order of the help text. A call loads only the group that it names, and the top-level
 * help loads all groups. A group imports server code only inside its actions, because the CLI package does not have it.
 */
export const commandGroups: readonly CommandGroup[] = [
  { names: ['dev'], load: async ({ terminal }) => (await import('./commands/dev.ts')).buildDevCommand(terminal) },
  {
    names: ['server'],
    load: async ({ terminal }) => (await import('./commands/server.ts')).buildServerCommand(terminal),
  },
  {
    names: ['agent'],
    load: async (context) => (await import('./commands/agent.ts')).buildAgentCommand(context),
  },
  {
    names: ['csi-driver'],
    load: async ({ terminal }) => (await import('./commands/csi-driver.ts')).buildCsiDriverCommand(terminal),
  },
  {
    names: ['config'],
    load: async ({ terminal }) => (await import('./commands/server.ts')).buildConfigCommand(terminal),
  },
  {
    names: ['status', 'init', 'unseal', 'seal'],
    load: async ({ connectToCluster }) => (await import('./commands/seal.ts')).buildSealCommands(connectToCluster),
  },
  {
    names: ['rekey', 'generate-root'],
    load: async ({ connectToCluster }) =>
      (await import('./commands/key-shares.ts')).buildKeyShareCommands(connectToCluster),
  },
  {
    names: ['break-glass'],
    load: async ({ terminal }) => (await import('./commands/break-glass.ts')).buildBreakGlassCommand(terminal),
  },
  {
    names: ['rotate', 'key-status', 'step-down'],
    load: async ({ connectToCluster }) =>
      (await import('./commands/keyring.ts')).buildKeyringCommands(connectToCluster),
  },
  {
    names: ['cluster'],
    load: async ({ connectToCluster, terminal }) =>
      (await import('./commands/cluster.ts')).buildClusterCommand(connectToCluster, terminal),
  },
  {
    names: ['upgrade'],
    load: async ({ connectToCluster }) => (await import('./commands/upgrade.ts')).buildUpgradeCommand(connectToCluster),
  },
  {
    names: ['run'],
    load: async ({ terminal, exitWith }) => (await import('./commands/run.ts')).buildRunCommand(terminal, exitWith),
  },
  { names: ['kv'], load: async ({ connect }) => (await import('./commands/kv.ts')).buildKvCommand(connect) },
  { names: ['pki'], load: async ({ connect }) => (await import('./commands/pki.ts')).buildPkiCommand(connect) },
  {
    names: ['spiffe'],
    load: async ({ connect }) => (await import('./commands/ca-rotation.ts')).buildSpiffeCommand(connect),
  },
  {
    names: ['database'],
    load: async ({ connect, exitWith }) =>
      (await import('./commands/database.ts')).buildDatabaseCommand(connect, exitWith),
  },
  {
    names: ['plugin'],
    load: async ({ terminal, exitWith }) =>
      (await import('./commands/plugin.ts')).buildPluginCommand(terminal, exitWith),
  },
  { names: ['login'], load: async ({ connect }) => (await import('./commands/login.ts')).buildLoginCommand(connect) },
  { names: ['token'], load: async ({ connect }) => (await import('./commands/token.ts')).buildTokenCommand(connect) },
  { names: ['lease'], load: async ({ connect }) => (await import('./commands/lease.ts')).buildLeaseCommand(connect) },
  {
    names: ['unwrap'],
    load: async ({ connect }) => (await import('./commands/unwrap.ts')).buildUnwrapCommand(connect),
  },
  {
    names: ['policy'],
    load: async ({ connect, terminal, exitWith }) => {
      const { buildPolicyTestCommand } = await import('./commands/policy-test.ts');
      return (await import('./commands/policy.ts')).buildPolicyCommand(
        connect,
        buildPolicyTestCommand(terminal, exitWith),
      );
    },
  },
  {
    names: ['auth'],
    load: async ({ connect }) => {
      const { buildAuthExplainCommand } = await import('./commands/auth-explain.ts');
      return (await import('./commands/mounts.ts'))
        .buildAuthCommand(connect)
        .addCommand(buildAuthExplainCommand(connect));
    },
  },
  {
    names: ['secrets'],
    load: async ({ connect }) => (await import('./commands/mounts.ts')).buildSecretsCommand(connect),
  },
  {
    names: ['namespace'],
    load: async ({ connect }) => (await import('./commands/namespace.ts')).buildNamespaceCommand(connect),
  },
  {
    names: ['audit'],
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./commands/audit.ts')).buildAuditCommand(connect, terminal, exitWith),
  },
  {
    names: ['events'],
    load: async ({ connect }) => (await import('./commands/events.ts')).buildEventsCommand(connect),
  },
  {
    names: ['plan', 'drift', 'apply', 'export', 'schema'],
    load: async ({ connect }) => (await import('./commands/declared.ts')).buildClusterFileCommands(connect),
  },
  {
    names: ['import'],
    load: async ({ terminal, exitWith }) =>
      (await import('./commands/import.ts')).buildImportCommand(terminal, exitWith),
  },
  {
    names: ['doctor'],
    load: async ({ connectToCluster }) => (await import('./commands/doctor.ts')).buildDoctorCommand(connectToCluster),
  },
  {
    names: ['monitor'],
    load: async ({ connectToCluster }) => (await import('./commands/monitor.ts')).buildMonitorCommand(connectToCluster),
  },
  {
    names: ['debug'],
    load: async ({ connectToCluster }) => (await import('./commands/debug.ts')).buildDebugCommand(connectToCluster),
  },
  {
    names: ['snapshot'],
    load: async ({ connect, terminal }) =>
      (await import('./commands/snapshot.ts')).buildSnapshotCommand(connect, terminal),
  },
  {
    names: ['read', 'write', 'patch', 'list', 'scan', 'delete'],
    load: async ({ connect }) => (await import('./commands/generic.ts')).buildReadWriteCommands(connect),
  },
  {
    names: ['operator'],
    load: async ({ connect, terminal }) =>
      (await import('./commands/operator.ts')).buildOperatorCommand(connect, terminal),
  },
  {
    names: ['version'],
    load: async ({ terminal }) => (await import('./commands/version.ts')).buildVersionCommand(terminal),
  },
];
