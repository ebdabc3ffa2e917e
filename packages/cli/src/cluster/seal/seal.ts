import { existsSync } from 'node:fs';
import type { JsonObject } from '@lockstep/client/client';
import type { Command } from 'commander';
import { getObjectField, getStringArrayField, isJsonObject } from '@lockstep/contract/json';
import { createApiClient } from '../../connection/api.ts';
import type { NodeResponse } from '../../connection/node-response.ts';
import { command, type SessionFactory, type CommandSession } from '../../program/command.ts';
import { describeStateRemedy } from '../doctor/node.ts';
import { remoteErrorExitCode, CliConnectionError, CliError, createLocalError } from '../../program/failure.ts';
import {
  formatJson,
  printField,
  printResponse,
  type TableRow,
  formatValue,
  formatTable,
} from '../../program/output.ts';
import { acceptNodeCertificate, createNodeCertificateOption, type NodeCertificateOptions } from './node-certificate.ts';
import { parseWholeNumber } from '../../program/option-values.ts';
import { resolveClientSettings } from '../../connection/settings.ts';
import { readPgpKeys } from './pgp-key-files.ts';
import { listUnhealthyMembers } from '../members/unhealthy-members.ts';
import type { Terminal } from '../../program/terminal.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';
import { isSameAddress } from '../../connection/token-source.ts';
import { createWaitOption, Wait, type WaitOptions } from '../../program/wait.ts';

/** Builds `status`, `init`, `unseal` and `seal`. */
export function buildSealCommands(connect: SessionFactory, terminal: Terminal): readonly Command[] {
  return [status(connect, terminal), init(connect, terminal), unseal(connect, terminal), seal(connect)];
}

function status(connect: SessionFactory, terminal: Terminal): Command {
  return command('status', "show the node's seal status and leader; exits with 2 if it is sealed or corrupt", [
    'lockstep status',
    'lockstep status --format=json',
    'lockstep status --wait=2m',
  ])
    .setProperties({ isSingleRequest: true, isPinned: true })
    .option('--field <name>', 'print only this field of the JSON output')
    .addOption(createWaitOption('the node serves reads and writes; exit with 2 if it does not'))
    .addOption(createNodeCertificateOption())
    .action(async (options: WaitOptions & NodeCertificateOptions & { readonly field?: string }, self: Command) => {
      const { field } = options;
      const wait = await waitForCaFile(self, terminal);
      const first = acceptNodeCertificate(connect(self), options);
      if (options.wait !== undefined) await waitUntilServing(first, wait).catch(rethrowAsLocalFailure);
      const { session, data } = await readSealStatus(first).catch(rethrowAsLocalFailure);
      const leader = data['sealed'] === false ? await fetchLeader(session) : {};
      const health = await fetchHealth(session, leader);
      if (field !== undefined) printField(session.terminal, { ...data, ...leader, ...health }, field);
      else if (session.format === 'json') session.terminal.print(formatJson({ ...data, ...leader, ...health }));
      else session.terminal.print(formatTable([...statusRows(data, leader), ...healthRows(health)]));
      if (data['sealed'] !== false || health.state === 'corrupt') session.exitWith(remoteErrorExitCode);
    });
}

/** Starts the command's wait. On a new node's machine, the CA file appears only when the node has joined a cluster. */
async function waitForCaFile(cmd: Command, terminal: Terminal): Promise<Wait> {
  const wait = new Wait(terminal, cmd.opts());
  const { caFile } = resolveClientSettings({ ...cmd.optsWithGlobals(), ignoresStoredToken: true }, terminal);
  await wait.until(() => (caFile === undefined || existsSync(caFile) ? undefined : `${caFile} does not exist`));
  return wait;
}

async function waitUntilServing({ api, exitWith }: CommandSession, wait: Wait): Promise<void> {
  const health = await wait.read(api, (node) => node.call('read', 'sys/health', { standbyok: true }), findObstacle);
  if (findObstacle(health) !== undefined) exitWith(remoteErrorExitCode);
}

function findObstacle({ status: code, data = {} }: NodeResponse): string | undefined {
  if (data['membership_status'] === 'waiting') return 'the node has not joined a cluster';
  if (data['state'] === 'corrupt') return `the node's state is corrupt: ${describeStateRemedy(data)}`;
  if (data['initialized'] === false) return 'the node is not initialized';
  if (data['sealed'] === true) return 'the node is sealed';
  if (data['disk'] === 'full' || data['disk'] === 'exhausted') return "the node's disk is full";
  if (data['ha_connection_healthy'] === false) return 'the node has no leader, or has not caught up with it';
  if (code !== 200) return `the node's health check has status ${code}`;
  return data['first_start_pending'] === true
    ? 'the node has not confirmed that the cluster file is applied'
    : undefined;
}

/**
 * Asks the first node, even if it is sealed. If that node cannot be reached, asks another, and returns a session for
 * it.
 */
async function readSealStatus(first: CommandSession): Promise<{ session: CommandSession; data: JsonObject }> {
  const read = async (address: string) => {
    const session = { ...first, api: first.api.atMember(address) };
    return { session, data: (await session.api.call('read', 'sys/seal-status')).data ?? {} };
  };
  const { api, settings } = first;
  return await read(api.address).catch(async (error: unknown) => {
    if (!(error instanceof CliConnectionError)) throw error;
    const other = await createApiClient({ ...settings, isPinned: false }).selectAddress();
    if (isSameAddress(other, api.address)) throw error;
    api.warn(`${api.address} cannot be reached, so this is the status of ${other}.`);
    return await read(other);
  });
}

/** Rethrows with exit code 1, because Vault's `status` reserves 2 for a sealed node. */
function rethrowAsLocalFailure(error: unknown): never {
  throw error instanceof CliError ? new CliError(1, error.message, error.hint) : error;
}

/** Reads `sys/leader`. A failure yields an empty address, so that the rest of the status is still printed. */
async function fetchLeader({ api }: CommandSession): Promise<JsonObject> {
  try {
    return (await api.call('read', 'sys/leader')).data ?? {};
  } catch (error) {
    if (error instanceof CliError) return { leader_address: '' };
    throw error;
  }
}

/** The fields that `status` adds to Vault's. A field that could not be read is absent. */
interface HealthSummary {
  readonly disk?: string;
  /** Present only if the state is corrupt. */
  readonly state?: 'corrupt';
  readonly state_remedy?: string;
  readonly failure_tolerance?: number;
  readonly unhealthy_members?: readonly string[];
}

/**
 * Reads the condition of the node's disk and state and, if the token may list the members, the cluster's failure
 * tolerance.
 */
async function fetchHealth({ api }: CommandSession, leader: JsonObject): Promise<HealthSummary> {
  const root = api.inNamespace('/');
  const read = async (path: string, query?: JsonObject): Promise<JsonObject> => {
    try {
      return (await root.call('read', path, query)).data ?? {};
    } catch (error) {
      if (error instanceof CliError) return {};
      throw error;
    }
  };
  const health = await read('sys/health', { standbyok: true });
  if (health['state'] === 'corrupt') return { state: 'corrupt', state_remedy: describeStateRemedy(health) };
  if (typeof leader['leader_address'] !== 'string' || leader['leader_address'] === '') return {};
  const { disk } = health;
  const members = api.hasToken ? await read('sys/cluster/members') : {};
  const left = getObjectField(members, 'quorum')?.['failures_left'];
  return {
    ...(typeof disk === 'string' && { disk }),
    ...(typeof left === 'number' && { failure_tolerance: left, unhealthy_members: listUnhealthyMembers(members) }),
  };
}

function healthRows(health: HealthSummary): readonly TableRow[] {
  const { disk = 'ok', failure_tolerance: left, unhealthy_members: unhealthy = [] } = health;
  const rows: TableRow[] = disk === 'ok' ? [] : [['Disk Space', disk]];
  if (health.state === 'corrupt') rows.push(['State', `corrupt: ${health.state_remedy}`]);
  if (left !== undefined)
    rows.push(['Failure Tolerance', left > 0 ? left : '0 (the cluster cannot lose another node)']);
  return [...rows, ...unhealthy.map((reason): TableRow => ['Unhealthy Member', reason])];
}

function statusRows(seal: JsonObject, leader: JsonObject): readonly TableRow[] {
  const rows: (TableRow | undefined)[] = [
    ['Seal Type', seal['type']],
    ['Initialized', seal['initialized']],
    ['Sealed', seal['sealed']],
    ['Total Shares', seal['n']],
    ['Threshold', seal['t']],
    seal['sealed'] === true && seal['initialized'] === true
      ? ['Unseal Progress', `${formatValue(seal['progress'] ?? 0)}/${formatValue(seal['t'])}`]
      : undefined,
    ['Version', seal['build_version'] ?? seal['version']],
    // `API Level` is the Vault version that the server claims to be compatible with. Clients use it to detect features.
    'build_version' in seal ? ['API Level', seal['version']] : undefined,
    'storage_type' in seal ? ['Storage Type', seal['storage_type']] : undefined,
    'cluster_name' in seal ? ['Cluster Name', seal['cluster_name']] : undefined,
    'cluster_id' in seal ? ['Cluster ID', seal['cluster_id']] : undefined,
    'ha_enabled' in leader ? ['HA Enabled', leader['ha_enabled']] : undefined,
    'is_self' in leader ? ['HA Mode', leader['is_self'] === true ? 'active' : 'standby'] : undefined,
    'leader_address' in leader
      ? ['Active Node Address', leader['leader_address'] === '' ? 'none' : leader['leader_address']]
      : undefined,
    'raft_committed_index' in leader ? ['Raft Committed Index', leader['raft_committed_index']] : undefined,
    'raft_applied_index' in leader ? ['Raft Applied Index', leader['raft_applied_index']] : undefined,
  ];
  return rows.filter((row) => row !== undefined);
}

interface InitOptions {
  readonly keyShares: number;
  readonly keyThreshold: number;
  readonly recoveryShares: number;
  readonly recoveryThreshold: number;
  readonly pgpKeys?: string;
  readonly recoveryPgpKeys?: string;
  readonly rootTokenPgpKey?: string;
  readonly status?: boolean;
}

function init(connect: SessionFactory, terminal: Terminal): Command {
  return command('init', 'initialize a new cluster: generate the root key and its shares', [
    'lockstep init',
    'lockstep init --key-shares=1 --key-threshold=1 --format=json > keys.json',
  ])
    .setProperties({ isPinned: true })
    .option('--key-shares <number>', 'the number of key shares to generate', parseWholeNumber, 5)
    .option('--key-threshold <number>', 'the number of shares required to unseal', parseWholeNumber, 3)
    .option(
      '--recovery-shares <number>',
      'with auto-unseal: the number of recovery shares, for use if the seals are lost',
      parseWholeNumber,
      5,
    )
    .option('--recovery-threshold <number>', 'the number of recovery shares required to unseal', parseWholeNumber, 3)
    .option('--pgp-keys <files>', 'PGP public keys to encrypt the shares, one per share')
    .option('--recovery-pgp-keys <files>', 'PGP public keys to encrypt the recovery shares')
    .option('--root-token-pgp-key <file>', 'a PGP public key to encrypt the root token')
    .option('--status', 'only check whether the cluster is initialized: exits with 0 if so, with 2 if not')
    .addOption(createWaitOption('the node can be initialized').conflicts('status'))
    .action(async (options: InitOptions, self: Command) => {
      const wait = await waitForCaFile(self, terminal);
      const { api, format, exitWith } = connect(self);
      if (options.status === true) {
        const isInitialized =
          (await api.call('read', 'sys/init').catch(rethrowAsLocalFailure)).data?.['initialized'] === true;
        terminal.print(isInitialized ? 'The cluster is initialized\n' : 'The cluster is not initialized\n');
        if (!isInitialized) exitWith(2);
        return;
      }
      // A node that waits to join does not report whether it uses auto-unseal.
      const { data: status = {} } = await wait
        .read(
          api,
          (node) => node.call('read', 'sys/seal-status'),
          ({ data = {} }) => ('n' in data ? undefined : 'the node has not joined a cluster'),
        )
        .catch(rethrowAsLocalFailure);
      const isAutoUnseal = status['recovery_seal'] === true;
      const shares = isAutoUnseal
        ? { recovery_shares: options.recoveryShares, recovery_threshold: options.recoveryThreshold }
        : { secret_shares: options.keyShares, secret_threshold: options.keyThreshold };
      const response = await wait.write(() => api.call('write', 'sys/init', { ...shares, ...buildPgpFields(options) }));
      if (format === 'json') terminal.print(formatJson(initJson(response, options)));
      else terminal.print(isAutoUnseal ? formatRecoveryKeys(response, options) : formatUnsealKeys(response, options));
    });
}

function buildPgpFields({ pgpKeys, recoveryPgpKeys, rootTokenPgpKey }: InitOptions): JsonObject {
  return {
    ...(pgpKeys === undefined ? {} : { pgp_keys: readPgpKeys(pgpKeys) }),
    ...(recoveryPgpKeys === undefined ? {} : { recovery_pgp_keys: readPgpKeys(recoveryPgpKeys) }),
    ...(rootTokenPgpKey === undefined ? {} : { root_token_pgp_key: readPgpKeys(rootTokenPgpKey)[0] }),
  };
}

/** Builds the JSON output in the format of `vault operator init`, for existing scripts. */
function initJson(response: NodeResponse, options: InitOptions): JsonObject {
  return {
    unseal_keys_b64: getStringArrayField(response.data, 'keys_base64'),
    unseal_keys_hex: getStringArrayField(response.data, 'keys'),
    unseal_shares: options.keyShares,
    unseal_threshold: options.keyThreshold,
    ...(response.data?.['recovery_keys'] === undefined
      ? {}
      : {
          recovery_keys_b64: getStringArrayField(response.data, 'recovery_keys_base64'),
          recovery_keys_hex: getStringArrayField(response.data, 'recovery_keys'),
          recovery_keys_shares: options.recoveryShares,
          recovery_keys_threshold: options.recoveryThreshold,
        }),
    root_token: response.data?.['root_token'],
  };
}

function formatRecoveryKeys(response: NodeResponse, { recoveryShares, recoveryThreshold }: InitOptions): string {
  const keys = getStringArrayField(response.data, 'recovery_keys_base64').map(
    (key, at) => `Recovery Key ${at + 1}: ${key}`,
  );
  return `${keys.join('\n')}

Initial Root Token: ${formatValue(response.data?.['root_token'])}

The cluster is initialized, and its nodes unseal themselves. ${recoveryThreshold} of the ${recoveryShares} recovery keys unseal a node by hand when
none of its seals can, and let their holders replace the keys or make a root token. These are the only copies: give each to a different
person now.
`;
}

function formatUnsealKeys(response: NodeResponse, { keyShares, keyThreshold }: InitOptions): string {
  const keys = getStringArrayField(response.data, 'keys_base64').map((key, at) => `Unseal Key ${at + 1}: ${key}`);
  return `${keys.join('\n')}

Initial Root Token: ${formatValue(response.data?.['root_token'])}

The cluster is initialized with ${keyShares} key shares and a threshold of ${keyThreshold}. These are the only copies of the
shares: give each to a different person now. Unsealing requires ${keyThreshold} of them; with fewer, the data is unrecoverable.
Next: lockstep unseal, ${keyThreshold} times on each node.
`;
}

interface UnsealOptions extends NodeCertificateOptions {
  readonly reset?: boolean;
}

function unseal(connect: SessionFactory, terminal: Terminal): Command {
  return command('unseal', 'submit one key share to unseal the node', [
    'lockstep unseal',
    'lockstep unseal - < share.txt',
    'lockstep unseal --reset',
  ])
    .setProperties({ isSingleRequest: true, isPinned: true })
    .argument(
      '[key]',
      'a key share in hex or base64; - reads stdin; omit it to be prompted (arguments stay in the shell history)',
    )
    .option('--reset', 'discard the shares submitted so far')
    .addOption(createWaitOption('the node accepts key shares'))
    .addOption(createNodeCertificateOption())
    .action(async (input: string | undefined, options: UnsealOptions, self: Command) => {
      const wait = await waitForCaFile(self, terminal);
      const { api, format } = acceptNodeCertificate(connect(self), options);
      const fields = options.reset === true ? { reset: true } : { key: await readKeyShare(input, terminal) };
      const response = await wait.write(() => api.call('write', 'sys/unseal', fields));
      if (format === 'json') terminal.print(formatJson(response.body));
      else terminal.print(formatTable(statusRows(isJsonObject(response.data) ? response.data : {}, {})));
    });
}

/** Reads a key share from the argument, a hidden prompt or stdin. */
export async function readKeyShare(input: string | undefined, terminal: CommandSession['terminal']): Promise<string> {
  if (input !== undefined && input !== '-') return input.trim();
  if (input === undefined && terminal.promptHidden !== undefined)
    return (await terminal.promptHidden('Unseal Key (will be hidden): ')).trim();
  const share = (await terminal.readStdin()).trim();
  if (share === '')
    throw createLocalError('no key was given', 'Type it when asked for, or send it: lockstep unseal - < share.txt');
  return share;
}

function seal(connect: SessionFactory): Command {
  const cmd = command(
    'seal',
    "seal the node, discarding its keys from memory; subcommands manage the cluster's seals",
    ['lockstep seal', 'lockstep seal list', 'lockstep seal add awskms', 'lockstep seal remove awskms'],
  )
    .setProperties({ isSingleRequest: true, isPinned: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      printResponse(terminal, await api.call('write', 'sys/seal'), { format, done: 'Success! The node is sealed.' });
    });
  return cmd.addCommand(sealList(connect)).addCommand(sealAdd(connect)).addCommand(sealRemove(connect));
}

function sealList(connect: SessionFactory): Command {
  return command('list', 'list the seals; any one of them can unseal the cluster', ['lockstep seal list'])
    .setProperties({ isSingleRequest: true })
    .action(async (_options: object, self: Command) => {
      const { api, format, terminal } = connect(self);
      const { data = {}, body } = await api.call('read', 'sys/seals');
      if (format === 'json') return terminal.print(formatJson(body));
      const seals = Array.isArray(data['seals']) ? data['seals'].filter(isJsonObject) : [];
      const names = ['name', 'type', 'shares', 'threshold', 'on_this_node'];
      const rows = seals.map((item) => names.map((name) => formatValue(item[name])));
      terminal.print(formatFittedTable(['Name', 'Type', 'Shares', 'Threshold', 'On this node'], rows));
    });
}

function sealAdd(connect: SessionFactory): Command {
  return command('add', "add a seal from the node's configuration, or switch an existing seal to a new key", [
    'lockstep seal add awskms',
    'lockstep seal add shamir --key-shares=5 --key-threshold=3',
  ])
    .setProperties({ isSingleRequest: true })
    .argument('<name>', "the seal's name in the node's configuration; shamir for key shares")
    .option('--key-shares <number>', 'the number of key shares to generate', parseWholeNumber, 5)
    .option('--key-threshold <number>', 'the number of shares required to unseal', parseWholeNumber, 3)
    .action(async (name: string, options: Pick<InitOptions, 'keyShares' | 'keyThreshold'>, self: Command) => {
      const { api, format, terminal } = connect(self);
      const shares = { secret_shares: options.keyShares, secret_threshold: options.keyThreshold };
      const response = await api.call('write', `sys/seals/${name}`, name === 'shamir' ? shares : {});
      const keys = getStringArrayField(response.data, 'keys_base64').map((key, at) => `Unseal Key ${at + 1}: ${key}\n`);
      if (format !== 'json' && keys.length > 0) terminal.print(keys.join(''));
      else printResponse(terminal, response, { format, done: `Success! ${name} can now unseal the cluster.` });
    });
}

function sealRemove(connect: SessionFactory): Command {
  return command('remove', 'remove a seal from the cluster', ['lockstep seal remove awskms'])
    .setProperties({ isSingleRequest: true })
    .argument('<name>', 'the name from lockstep seal list')
    .option('--force', 'remove the seal even if it is the last one of a region')
    .action(async (name: string, { force }: { readonly force?: boolean }, self: Command) => {
      const { api, format, terminal } = connect(self);
      const response = await api.call('delete', `sys/seals/${name}`, force === true ? { force } : {});
      printResponse(terminal, response, { format, done: `Success! ${name} can no longer unseal the cluster.` });
    });
}
