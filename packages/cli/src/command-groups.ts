import type { Command } from 'commander';
import type { SessionFactory } from './program/command.ts';
import type { Terminal } from './program/terminal.ts';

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
    load: async ({ terminal }) => (await import('./cluster/up/up.ts')).buildUpCommand(terminal),
  },
  {
    names: ['dev'],
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/dev/dev.ts')).buildDevCommand(terminal),
  },
  {
    names: ['server'],
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/server/server.ts')).buildServerCommand(terminal),
  },
  {
    names: ['service'],
    section: 'deliver',
    load: async ({ connect }) => (await import('./workloads/service/service.ts')).buildServiceCommand(connect),
  },
  {
    names: ['agent'],
    section: 'deliver',
    load: async ({ terminal, exitWith }) =>
      (await import('./workloads/agent/agent.ts')).buildAgentCommand(terminal, exitWith),
  },
  {
    names: ['host'],
    section: 'deliver',
    load: async ({ connect }) => (await import('./workloads/host/host.ts')).buildHostCommand(connect),
  },
  {
    names: ['csi-driver'],
    section: 'deliver',
    load: async ({ terminal }) =>
      (await import('./workloads/csi-driver/csi-driver.ts')).buildCsiDriverCommand(terminal),
  },
  {
    names: ['config'],
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/server/server.ts')).buildConfigCommand(terminal),
  },
  {
    names: ['status'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/status/status.ts')).buildStatusCommand(connectToCluster, terminal),
  },
  {
    names: ['init'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/init/init.ts')).buildInitCommand(connectToCluster, terminal),
  },
  {
    names: ['unseal', 'seal'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/seal/seal.ts')).buildSealCommands(connectToCluster, terminal),
  },
  {
    names: ['rekey', 'generate-root'],
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/seal/key-shares.ts')).buildKeyShareCommands(connectToCluster),
  },
  {
    names: ['break-glass'],
    section: 'operate',
    load: async ({ terminal }) =>
      (await import('./cluster/break-glass/break-glass.ts')).buildBreakGlassCommand(terminal),
  },
  {
    names: ['time'],
    section: 'operate',
    load: async ({ terminal }) => (await import('./cluster/time/time.ts')).buildTimeCommand(terminal),
  },
  {
    names: ['rotate', 'key-status', 'step-down'],
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/seal/keyring.ts')).buildKeyringCommands(connectToCluster),
  },
  {
    names: ['cluster'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/members/cluster.ts')).buildClusterCommand(connectToCluster, terminal),
  },
  {
    names: ['region'],
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/region/region.ts')).buildRegionCommand(connectToCluster, terminal),
  },
  {
    names: ['upgrade'],
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/upgrade/upgrade.ts')).buildUpgradeCommand(connectToCluster),
  },
  {
    names: ['run'],
    section: 'deliver',
    load: async ({ terminal, exitWith }) =>
      (await import('./workloads/run/run.ts')).buildRunCommand(terminal, exitWith),
  },
  {
    names: ['consent'],
    section: 'deliver',
    load: async ({ terminal }) => (await import('./workloads/consent/consent.ts')).buildConsentCommand(terminal),
  },
  {
    names: ['relay'],
    section: 'deliver',
    load: async ({ terminal }) => (await import('./workloads/relay/relay.ts')).buildRelayCommand(terminal),
  },
  {
    names: ['kv'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/kv/kv.ts')).buildKvCommand(connect),
  },
  {
    names: ['pki'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/pki/pki.ts')).buildPkiCommand(connect),
  },
  {
    names: ['spiffe'],
    section: 'configure',
    load: async ({ connect }) => (await import('./api/pki/ca-rotation.ts')).buildSpiffeCommand(connect),
  },
  {
    names: ['database'],
    section: 'configure',
    load: async ({ connect, exitWith }) =>
      (await import('./api/database/database.ts')).buildDatabaseCommand(connect, exitWith),
  },
  {
    names: ['plugin'],
    section: 'configure',
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./api/plugin/plugin-catalog.ts')).addCatalogCommands(
        (await import('./api/plugin/plugin.ts')).buildPluginCommand(terminal, exitWith),
        connect,
      ),
  },
  {
    names: ['login'],
    section: 'login',
    load: async ({ connect }) => (await import('./access/login/login.ts')).buildLoginCommand(connect),
  },
  {
    names: ['logout', 'print'],
    section: 'login',
    load: async ({ connect, terminal }) => {
      const { buildLogoutCommand, buildPrintCommand } = await import('./access/login/stored-token.ts');
      return [buildLogoutCommand(connect), buildPrintCommand(terminal)];
    },
  },
  {
    names: ['console'],
    section: 'login',
    load: async ({ connect }) => (await import('./api/console/console.ts')).buildConsoleCommand(connect),
  },
  {
    names: ['context'],
    section: 'login',
    load: async ({ terminal }) => (await import('./connection/context/context.ts')).buildContextCommand(terminal),
  },
  {
    names: ['token'],
    section: 'login',
    load: async ({ connect }) => (await import('./access/token/token.ts')).buildTokenCommand(connect),
  },
  {
    names: ['lease'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/lease/lease.ts')).buildLeaseCommand(connect),
  },
  {
    names: ['unwrap'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/unwrap/unwrap.ts')).buildUnwrapCommand(connect),
  },
  {
    names: ['policy'],
    section: 'configure',
    load: async ({ connect, terminal, exitWith }) => {
      const { buildPolicyTestCommand } = await import('./access/policy/policy-test.ts');
      const { buildPolicyFormatCommand } = await import('./access/policy/policy-format.ts');
      return (await import('./access/policy/policy.ts'))
        .buildPolicyCommand(connect, buildPolicyTestCommand(terminal, exitWith))
        .addCommand(buildPolicyFormatCommand(terminal, exitWith));
    },
  },
  {
    names: ['auth'],
    section: 'configure',
    load: async ({ connect }) => {
      const { buildAuthExplainCommand } = await import('./access/login/auth-explain.ts');
      return (await import('./api/mounts/mounts.ts'))
        .buildAuthCommand(connect)
        .addCommand(buildAuthExplainCommand(connect));
    },
  },
  {
    names: ['secrets'],
    section: 'configure',
    load: async ({ connect }) => (await import('./api/mounts/mounts.ts')).buildSecretsCommand(connect),
  },
  {
    names: ['namespace'],
    section: 'configure',
    load: async ({ connect }) => (await import('./api/namespace/namespace.ts')).buildNamespaceCommand(connect),
  },
  {
    names: ['access'],
    section: 'access',
    load: async ({ connect }) => (await import('./access/reports/access.ts')).buildAccessCommand(connect),
  },
  {
    names: ['user'],
    section: 'access',
    load: async ({ connect }) => (await import('./access/user/user.ts')).buildUserCommand(connect),
  },
  {
    names: ['contain'],
    section: 'access',
    load: async ({ connect }) => (await import('./access/contain/contain.ts')).buildContainCommand(connect),
  },
  {
    names: ['audit'],
    section: 'diagnose',
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./cluster/audit/audit.ts')).buildAuditCommand(connect, terminal, exitWith),
  },
  {
    names: ['events'],
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/events/events.ts')).buildEventsCommand(connect),
  },
  {
    names: ['plan', 'drift', 'apply', 'export', 'schema'],
    section: 'configure',
    load: async ({ connect }) => (await import('./config/cluster-file/declared.ts')).buildClusterFileCommands(connect),
  },
  {
    names: ['import'],
    section: 'configure',
    load: async ({ terminal, exitWith }) =>
      (await import('./api/import/import.ts')).buildImportCommand(terminal, exitWith),
  },
  {
    names: ['doctor'],
    section: 'diagnose',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/doctor/doctor.ts')).buildDoctorCommand(connectToCluster),
  },
  {
    names: ['monitor'],
    section: 'diagnose',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/monitor/monitor.ts')).buildMonitorCommand(connectToCluster),
  },
  {
    names: ['debug'],
    section: 'diagnose',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/debug/debug.ts')).buildDebugCommand(connectToCluster),
  },
  {
    names: ['snapshot'],
    section: 'operate',
    load: async ({ connect, terminal }) =>
      (await import('./cluster/snapshot/snapshot.ts')).buildSnapshotCommand(connect, terminal),
  },
  {
    names: ['read', 'write', 'patch', 'list', 'scan', 'delete', 'path-help'],
    section: 'paths',
    load: async ({ connect }) => (await import('./api/paths/generic.ts')).buildReadWriteCommands(connect),
  },
  {
    names: ['operator'],
    section: 'operate',
    load: async ({ connect, terminal }) =>
      (await import('./cluster/operator/operator.ts')).buildOperatorCommand(connect, terminal),
  },
  {
    names: ['completion'],
    section: 'shell',
    load: async ({ terminal }) => (await import('./program/completion/completion.ts')).buildCompletionCommand(terminal),
  },
  {
    names: ['version'],
    section: 'shell',
    load: async ({ terminal }) => (await import('./program/version/version.ts')).buildVersionCommand(terminal),
  },
];
