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
  /**
   * The name and the summary of each command that `load` returns, so that completing a name loads no command.
   * A test compares them with the commands' own.
   */
  readonly summaries: { readonly [name: string]: string };
  readonly section: keyof typeof helpHeadings;
  readonly load: (context: CommandContext) => Promise<Command | readonly Command[]>;
}

/**
 * Every top-level command, in the order of its section. A call loads only the group that it names, and the top-level
 * help loads all groups. A group imports server code only inside its actions, because the CLI package does not have it.
 */
export const commandGroups: readonly CommandGroup[] = [
  {
    summaries: { up: 'start a durable node, with TLS, an audit log and daily snapshots, and log in to it' },
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/up/up.ts')).buildUpCommand(terminal),
  },
  {
    summaries: { dev: 'run a local development cluster' },
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/dev/dev.ts')).buildDevCommand(terminal),
  },
  {
    summaries: { server: 'run one node' },
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/server/server.ts')).buildServerCommand(terminal),
  },
  {
    summaries: { service: 'import, list, check and compare services; lockstep apply declares them' },
    section: 'deliver',
    load: async ({ connect }) => (await import('./workloads/service/service.ts')).buildServiceCommand(connect),
  },
  {
    summaries: { agent: "deliver secrets and certificates to this machine's workloads" },
    section: 'deliver',
    load: async ({ terminal, exitWith }) =>
      (await import('./workloads/agent/agent.ts')).buildAgentCommand(terminal, exitWith),
  },
  {
    summaries: { host: 'invite, list and remove the machines that run services' },
    section: 'deliver',
    load: async ({ connect }) => (await import('./workloads/host/host.ts')).buildHostCommand(connect),
  },
  {
    summaries: { 'csi-driver': "deliver secrets and certificates to a Kubernetes node's pods; the Helm chart runs it" },
    section: 'deliver',
    load: async ({ terminal }) =>
      (await import('./workloads/csi-driver/csi-driver.ts')).buildCsiDriverCommand(terminal),
  },
  {
    summaries: { config: "write a cluster's starting files, or check them" },
    section: 'start',
    load: async ({ terminal }) => (await import('./cluster/server/server.ts')).buildConfigCommand(terminal),
  },
  {
    summaries: { status: "show the node's seal status and leader; exits with 2 if it is sealed or corrupt" },
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/status/status.ts')).buildStatusCommand(connectToCluster, terminal),
  },
  {
    summaries: { init: 'initialize a new cluster: generate the root key and its shares' },
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/init/init.ts')).buildInitCommand(connectToCluster, terminal),
  },
  {
    summaries: {
      unseal: 'submit one key share to unseal the node',
      seal: "seal the node, discarding its keys from memory; subcommands manage the cluster's seals",
    },
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/seal/seal.ts')).buildSealCommands(connectToCluster, terminal),
  },
  {
    summaries: {
      rekey: 'generate new key shares; requires a threshold of the current shares',
      'generate-root': 'generate a new root token; requires a threshold of key shares',
    },
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/seal/key-shares.ts')).buildKeyShareCommands(connectToCluster),
  },
  {
    summaries: { 'break-glass': "generate a one-hour root token on a node's machine, if there are no key shares" },
    section: 'operate',
    load: async ({ terminal }) =>
      (await import('./cluster/break-glass/break-glass.ts')).buildBreakGlassCommand(terminal),
  },
  {
    summaries: { time: 'correct the cluster time after a pause or a wrong clock' },
    section: 'operate',
    load: async ({ terminal }) => (await import('./cluster/time/time.ts')).buildTimeCommand(terminal),
  },
  {
    summaries: {
      rotate: 'rotate the encryption key; existing data stays readable',
      'key-status': 'show the status of the active encryption key',
      'step-down': 'make the leader transfer leadership to another node',
    },
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/seal/keyring.ts')).buildKeyringCommands(connectToCluster),
  },
  {
    summaries: { cluster: 'manage cluster members' },
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/members/cluster.ts')).buildClusterCommand(connectToCluster, terminal),
  },
  {
    summaries: { region: 'check the regions, or move the primary' },
    section: 'operate',
    load: async ({ connectToCluster, terminal }) =>
      (await import('./cluster/region/region.ts')).buildRegionCommand(connectToCluster, terminal),
  },
  {
    summaries: { upgrade: 'check or finish a rolling upgrade' },
    section: 'operate',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/upgrade/upgrade.ts')).buildUpgradeCommand(connectToCluster),
  },
  {
    summaries: { run: 'run a command with secrets in its environment' },
    section: 'deliver',
    load: async ({ terminal, exitWith }) =>
      (await import('./workloads/run/run.ts')).buildRunCommand(terminal, exitWith),
  },
  {
    summaries: { consent: 'let a secret set a reserved variable, such as JAVA_OPTS, in the commands that you run' },
    section: 'deliver',
    load: async ({ terminal }) => (await import('./workloads/consent/consent.ts')).buildConsentCommand(terminal),
  },
  {
    summaries: { relay: 'serve a database at a local port, and change its accounts without a restart' },
    section: 'deliver',
    load: async ({ terminal }) => (await import('./workloads/relay/relay.ts')).buildRelayCommand(terminal),
  },
  {
    summaries: { kv: 'read and write key/value secrets' },
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/kv/kv.ts')).buildKvCommand(connect),
  },
  {
    summaries: { pki: 'issue and manage certificates' },
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/pki/pki.ts')).buildPkiCommand(connect),
  },
  {
    summaries: { spiffe: 'manage the keys of a SPIFFE trust domain' },
    section: 'configure',
    load: async ({ connect }) => (await import('./api/pki/ca-rotation.ts')).buildSpiffeCommand(connect),
  },
  {
    summaries: { database: 'test database credentials' },
    section: 'configure',
    load: async ({ connect, exitWith }) =>
      (await import('./api/database/database.ts')).buildDatabaseCommand(connect, exitWith),
  },
  {
    summaries: { plugin: 'check, register and reload plugins, or create a database plugin' },
    section: 'configure',
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./api/plugin/plugin-catalog.ts')).addCatalogCommands(
        (await import('./api/plugin/plugin.ts')).buildPluginCommand(terminal, exitWith),
        connect,
      ),
  },
  {
    summaries: { login: 'log in, and store the token in the context, the token helper or ~/.vault-token' },
    section: 'login',
    load: async ({ connect }) => (await import('./access/login/login.ts')).buildLoginCommand(connect),
  },
  {
    summaries: {
      logout: 'revoke and delete the token that login stored',
      print: 'print the current token',
    },
    section: 'login',
    load: async ({ connect, terminal }) => {
      const { buildLogoutCommand, buildPrintCommand } = await import('./access/login/stored-token.ts');
      return [buildLogoutCommand(connect), buildPrintCommand(terminal)];
    },
  },
  {
    summaries: { console: 'open the web console, with a session that is separate from your token' },
    section: 'login',
    load: async ({ connect }) => (await import('./api/console/console.ts')).buildConsoleCommand(connect),
  },
  {
    summaries: { context: 'save the settings of several clusters, each with its own login' },
    section: 'login',
    load: async ({ terminal }) => (await import('./connection/context/context.ts')).buildContextCommand(terminal),
  },
  {
    summaries: { token: 'manage tokens' },
    section: 'login',
    load: async ({ connect }) => (await import('./access/token/token.ts')).buildTokenCommand(connect),
  },
  {
    summaries: { lease: 'manage leases' },
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/lease/lease.ts')).buildLeaseCommand(connect),
  },
  {
    summaries: { unwrap: 'unwrap a response with its single-use wrapping token' },
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/unwrap/unwrap.ts')).buildUnwrapCommand(connect),
  },
  {
    summaries: { policy: 'manage access policies' },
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
    summaries: { auth: 'manage auth methods' },
    section: 'configure',
    load: async ({ connect }) => {
      const { buildAuthExplainCommand } = await import('./access/login/auth-explain.ts');
      return (await import('./api/mounts/mounts.ts'))
        .buildAuthCommand(connect)
        .addCommand(buildAuthExplainCommand(connect));
    },
  },
  {
    summaries: { secrets: 'manage secrets engines' },
    section: 'configure',
    load: async ({ connect }) => (await import('./api/mounts/mounts.ts')).buildSecretsCommand(connect),
  },
  {
    summaries: { namespace: 'manage namespaces: isolated mounts, logins, policies and tokens for each team' },
    section: 'configure',
    load: async ({ connect }) => (await import('./api/namespace/namespace.ts')).buildNamespaceCommand(connect),
  },
  {
    summaries: { access: 'show who can use a secret and who did, or ask for temporary access' },
    section: 'access',
    load: async ({ connect }) => (await import('./access/reports/access.ts')).buildAccessCommand(connect),
  },
  {
    summaries: { team: 'manage a team, with its people and environments' },
    section: 'access',
    load: async ({ connect }) => (await import('./access/team/team.ts')).buildTeamCommand(connect),
  },
  {
    summaries: { user: 'invite, list and remove people, or change and reset passwords' },
    section: 'access',
    load: async ({ connect }) => (await import('./access/user/user.ts')).buildUserCommand(connect),
  },
  {
    summaries: { contain: 'block a stolen host, token or person, and list what to rotate' },
    section: 'access',
    load: async ({ connect }) => (await import('./access/contain/contain.ts')).buildContainCommand(connect),
  },
  {
    summaries: { audit: 'manage audit devices, and verify and search audit logs' },
    section: 'diagnose',
    load: async ({ connect, terminal, exitWith }) =>
      (await import('./cluster/audit/audit.ts')).buildAuditCommand(connect, terminal, exitWith),
  },
  {
    summaries: { events: 'subscribe to events: changed secrets, expiring certificates, stuck leases' },
    section: 'secrets',
    load: async ({ connect }) => (await import('./api/events/events.ts')).buildEventsCommand(connect),
  },
  {
    summaries: {
      plan: 'show what apply would change, and which callers it would deny',
      drift: 'the same as plan --exit-code',
      apply: 'apply a cluster file; nothing is deleted without --prune',
      export: 'print the current configuration as a cluster file, without secrets',
      schema: 'print a JSON Schema for cluster files, for editors',
    },
    section: 'configure',
    load: async ({ connect }) => (await import('./config/cluster-file/declared.ts')).buildClusterFileCommands(connect),
  },
  {
    summaries: { import: 'import data from another server' },
    section: 'configure',
    load: async ({ terminal, exitWith }) =>
      (await import('./api/import/import.ts')).buildImportCommand(terminal, exitWith),
  },
  {
    summaries: { doctor: 'check the cluster for current and upcoming problems; exits with 2 if it finds a problem' },
    section: 'diagnose',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/doctor/doctor.ts')).buildDoctorCommand(connectToCluster),
  },
  {
    summaries: { monitor: "stream a node's log until interrupted" },
    section: 'diagnose',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/monitor/monitor.ts')).buildMonitorCommand(connectToCluster),
  },
  {
    summaries: { debug: 'write a support bundle with the status, metrics and logs of all nodes, without secrets' },
    section: 'diagnose',
    load: async ({ connectToCluster }) =>
      (await import('./cluster/debug/debug.ts')).buildDebugCommand(connectToCluster),
  },
  {
    summaries: { snapshot: 'save, verify and restore encrypted snapshots of the cluster state' },
    section: 'operate',
    load: async ({ connect, terminal }) =>
      (await import('./cluster/snapshot/snapshot.ts')).buildSnapshotCommand(connect, terminal),
  },
  {
    summaries: {
      read: 'read any path',
      write: 'write any path',
      patch: 'change some fields of any path',
      list: 'list the keys under a path',
      scan: 'list the keys under a path recursively',
      delete: 'delete any path',
      'path-help': "show a path's operations and fields, or a mount's paths",
    },
    section: 'paths',
    load: async ({ connect }) => (await import('./api/paths/generic.ts')).buildReadWriteCommands(connect),
  },
  {
    summaries: { operator: 'Vault-compatible names for init, unseal, seal, snapshots and autopilot' },
    section: 'operate',
    load: async ({ connect, terminal }) =>
      (await import('./cluster/operator/operator.ts')).buildOperatorCommand(connect, terminal),
  },
  {
    summaries: { completion: "print a shell's script for completing commands, options and paths" },
    section: 'shell',
    load: async ({ terminal }) => (await import('./program/completion/completion.ts')).buildCompletionCommand(terminal),
  },
  {
    summaries: { version: 'print the version and its commit' },
    section: 'shell',
    load: async ({ terminal }) => (await import('./program/version/version.ts')).buildVersionCommand(terminal),
  },
];
