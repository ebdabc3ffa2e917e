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

/** The sections of the top-level help, in order. */
export const helpHeadings = {
  secrets: 'Use secrets:',
  deliver: 'Deliver secrets to processes:',
  login: 'Log in:',
  paths: 'Call any API path:',
  configure: 'Configure access and engines:',
  access: 'Review and end access:',
  start: 'Start nodes:',
  operate: 'Operate a cluster:',
  diagnose: 'Diagnose problems:',
  shell: 'Other commands:',
} as const;

/** Top-level commands that are loaded together. */
export interface CommandGroup {
  /** The names of the commands that `load` returns. */
  readonly names: readonly string[];
  readonly section: keyof typeof helpHeadings;
  readonly load: (context: CommandContext) => Promise<Command | readonly Command[]>;
}

/**
 * Every top-level command, in the order of its section. A call loads only the group that it names, and the top-level
 * help loads all groups. A group imports server code only inside its actions, because the CLI package does not have it.
 */
export const commandGroups: readonly CommandGroup[] = [
  {
    names: ['up'],
    section: 'start',
    load: async ({ terminal }) => (await import('./commands/up.ts')).buildUpCommand(terminal),
  },
  {
    names: ['dev'],
    section: 'start',
    load: async ({ terminal }) => (await import('./commands/dev.ts')).buildDevCommand(terminal),
  },
  {
    names: ['server'],
    section: 'start',
    load: async ({ terminal }) => (await import('./commands/server.ts')).buildServerCommand(terminal),
  },
  {
    names: ['service'],
    section: 'deliver',
    load: async ({ connect }) => (await import('./commands/service.ts')).buildServiceCommand(connect),
  },
  {
    names: ['agent'],
    section: 'deliver',
    load: async (context) => (await import('./commands/agent.ts')).buildAgentCommand(context),
  },
  {
    names: ['host'],
    section: 'deliver',
    load: async ({ connect }) => (await import('./commands/host.ts')).buildHostCommand(connect),
  },
  {
    names: ['csi-driver'],
    section: 'deliver',
    load: async ({ terminal }) => (await import('./commands/csi-driver.ts')).buildCsiDriverCommand(terminal),
  },
  {
    names: ['config'],
    section: 'start',
    load: async ({ terminal }) => (await import('./commands/server.ts')).buildConfigCommand(terminal),
  },
  {
    names: ['status', 'init', 'unseal', 'seal'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./commands/seal.ts')).buildSealCommands(connectToCluster, terminal),
  },
  {
    names: ['rekey', 'generate-root'],
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./commands/key-shares.ts')).buildKeyShareCommands(connectToCluster),
  },
  {
    names: ['break-glass'],
    section: 'operate',
    load: async ({ terminal }) => (await import('./commands/break-glass.ts')).buildBreakGlassCommand(terminal),
  },
  {
    names: ['time'],
    section: 'operate',
    load: async ({ terminal }) => (await import('./commands/time.ts')).buildTimeCommand(terminal),
  },
  {
    names: ['rotate', 'key-status', 'step-down'],
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./commands/keyring.ts')).buildKeyringCommands(connectToCluster),
  },
  {
    names: ['cluster'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./commands/cluster.ts')).buildClusterCommand(connectToCluster, terminal),
  },
  {
    names: ['region'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./commands/region.ts')).buildRegionCommand(connectToCluster, terminal),
  },
  {
    names: ['upgrade'],
    section: 'operate',
    load: async ({ connectToCluster }) => (await import('./commands/upgrade.ts')).buildUpgradeCommand(connectToCluster),
  },
  {
    names: ['run'],
    section: 'deliver',
    load: async ({ terminal, exitWith }) => (await import('./commands/run.ts')).buildRunCommand(terminal, exitWith),
  },
  {
    names: ['consent'],
    section: 'deliver',
    load: async ({ terminal }) => (await import('./commands/consent.ts')).buildConsentCommand(terminal),
  },
  {
    names: ['relay'],
    section: 'deliver',
    load: async ({ terminal }) => (await import('./commands/relay.ts')).buildRelayCommand(terminal),
  },
  {
    names: ['kv'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./commands/kv.ts')).buildKvCommand(connect),
  },
  {
    names: ['pki'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./commands/pki.ts')).buildPkiCommand(connect),
  },
  {
    names: ['spiffe'],
    section: 'configure',
    load: async ({ connect }) => (await import('./commands/ca-rotation.ts')).buildSpiffeCommand(connect),
  },
  {
    names: ['database'],
    section: 'configure',
    load: async ({ connect, exitWith }) =>
      (await import('./commands/database.ts')).buildDatabaseCommand(connect, exitWith),
  },
  {
    names: ['plugin'],
    section: 'configure',
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./commands/plugin-catalog.ts')).addCatalogCommands(
        (await import('./commands/plugin.ts')).buildPluginCommand(terminal, exitWith),
        connect,
      ),
  },
  {
    names: ['login'],
    section: 'login',
    load: async ({ connect }) => (await import('./commands/login.ts')).buildLoginCommand(connect),
  },
  {
    names: ['logout', 'print'],
    section: 'login',
    load: async ({ connect, terminal }) => {
      const { buildLogoutCommand, buildPrintCommand } = await import('./commands/stored-token.ts');
      return [buildLogoutCommand(connect), buildPrintCommand(terminal)];
    },
  },
  {
    names: ['console'],
    section: 'login',
    load: async ({ connect }) => (await import('./commands/console.ts')).buildConsoleCommand(connect),
  },
  {
    names: ['context'],
    section: 'login',
    load: async ({ terminal }) => (await import('./commands/context.ts')).buildContextCommand(terminal),
  },
  {
    names: ['token'],
    section: 'login',
    load: async ({ connect }) => (await import('./commands/token.ts')).buildTokenCommand(connect),
  },
  {
    names: ['lease'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./commands/lease.ts')).buildLeaseCommand(connect),
  },
  {
    names: ['unwrap'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./commands/unwrap.ts')).buildUnwrapCommand(connect),
  },
  {
    names: ['policy'],
    section: 'configure',
    load: async ({ connect, terminal, exitWith }) => {
      const { buildPolicyTestCommand } = await import('./commands/policy-test.ts');
      const { buildPolicyFormatCommand } = await import('./commands/policy-format.ts');
      return (await import('./commands/policy.ts'))
        .buildPolicyCommand(connect, buildPolicyTestCommand(terminal, exitWith))
        .addCommand(buildPolicyFormatCommand(terminal, exitWith));
    },
  },
  {
    names: ['auth'],
    section: 'configure',
    load: async ({ connect }) => {
      const { buildAuthExplainCommand } = await import('./commands/auth-explain.ts');
      return (await import('./commands/mounts.ts'))
        .buildAuthCommand(connect)
        .addCommand(buildAuthExplainCommand(connect));
    },
  },
  {
    names: ['secrets'],
    section: 'configure',
    load: async ({ connect }) => (await import('./commands/mounts.ts')).buildSecretsCommand(connect),
  },
  {
    names: ['namespace'],
    section: 'configure',
    load: async ({ connect }) => (await import('./commands/namespace.ts')).buildNamespaceCommand(connect),
  },
  {
    names: ['access'],
    section: 'access',
    load: async ({ connect }) => (await import('./commands/access.ts')).buildAccessCommand(connect),
  },
  {
    names: ['user'],
    section: 'access',
    load: async ({ connect }) => (await import('./commands/user.ts')).buildUserCommand(connect),
  },
  {
    names: ['contain'],
    section: 'access',
    load: async ({ connect }) => (await import('./commands/contain.ts')).buildContainCommand(connect),
  },
  {
    names: ['audit'],
    section: 'diagnose',
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./commands/audit.ts')).buildAuditCommand(connect, terminal, exitWith),
  },
  {
    names: ['events'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./commands/events.ts')).buildEventsCommand(connect),
  },
  {
    names: ['plan', 'drift', 'apply', 'export', 'schema'],
    section: 'configure',
    load: async ({ connect }) => (await import('./commands/declared.ts')).buildClusterFileCommands(connect),
  },
  {
    names: ['import'],
    section: 'configure',
    load: async ({ terminal, exitWith }) =>
      (await import('./commands/import.ts')).buildImportCommand(terminal, exitWith),
  },
  {
    names: ['doctor'],
    section: 'diagnose',
    load: async ({ connectToCluster }) => (await import('./commands/doctor.ts')).buildDoctorCommand(connectToCluster),
  },
  {
    names: ['monitor'],
    section: 'diagnose',
    load: async ({ connectToCluster }) => (await import('./commands/monitor.ts')).buildMonitorCommand(connectToCluster),
  },
  {
    names: ['debug'],
    section: 'diagnose',
    load: async ({ connectToCluster }) => (await import('./commands/debug.ts')).buildDebugCommand(connectToCluster),
  },
  {
    names: ['snapshot'],
    section: 'operate',
    load: async ({ connect, terminal }) =>
      (await import('./commands/snapshot.ts')).buildSnapshotCommand(connect, terminal),
  },
  {
    names: ['read', 'write', 'patch', 'list', 'scan', 'delete', 'path-help'],
    section: 'paths',
    load: async ({ connect }) => (await import('./commands/generic.ts')).buildReadWriteCommands(connect),
  },
  {
    names: ['operator'],
    section: 'operate',
    load: async ({ connect, terminal }) =>
      (await import('./commands/operator.ts')).buildOperatorCommand(connect, terminal),
  },
  {
    names: ['completion'],
    section: 'shell',
    load: async ({ terminal }) => (await import('./commands/completion.ts')).buildCompletionCommand(terminal),
  },
  {
    names: ['version'],
    section: 'shell',
    load: async ({ terminal }) => (await import('./commands/version.ts')).buildVersionCommand(terminal),
  },
];
