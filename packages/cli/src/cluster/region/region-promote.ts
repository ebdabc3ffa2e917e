import { setTimeout as sleep } from 'node:timers/promises';
import type { JsonObject } from '@lockstep/client/client';
import { LockstepError } from '@lockstep/contract/errors';
import type { Command } from 'commander';
import { getObjectArrayField } from '@lockstep/contract/json';
import type { ApiClient } from '../../connection/api.ts';
import { CliConnectionError, CliError, createLocalError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson, formatValue } from '../../program/output.ts';
import { resolveOutputFormat } from '../../connection/settings.ts';
import type { Terminal } from '../../program/terminal.ts';
import { connectToLocalNode, localNodeCommand, type LocalNodeOptions } from '../break-glass/break-glass.ts';
import { describeOperator } from '../members/cluster-recover.ts';
import { formatFittedTable } from '../../program/terminal-width.ts';

interface PromoteOptions extends LocalNodeOptions {
  readonly dryRun?: boolean;
  readonly yesPrimaryIsStopped?: boolean;
}

/** The wait includes the copy of the state to this node, unless it is the survivor. */
const promotionTimeoutMs = 600_000;
const pollIntervalMs = 200;
/** How long to wait for this machine's node if it refuses connections. */
const restartTimeoutMs = 60_000;
/** Interval between checks that the promotion is still in progress. Most promotions end before the first. */
const surveyIntervalMs = 10_000;

/** Builds `lockstep region promote`, which needs no token, because none can be checked without a quorum. */
export function buildPromoteCommand(terminal: Terminal): Command {
  return localNodeCommand(
    'promote',
    "make this machine's standby region the primary by force, after the primary is lost",
    [
      'lockstep region promote -f /etc/lockstep/cluster.yaml --dry-run',
      'lockstep region promote -f /etc/lockstep/cluster.yaml --yes-primary-is-stopped',
    ],
  )
    .setProperties({ usesContext: false })
    .option('--dry-run', 'only show the window of loss and the node that would be recovered')
    .option(
      '--yes-primary-is-stopped',
      'confirm that the old primary is stopped, or cut off from clients and databases',
    )
    .action(async (_options: object, self: Command) => {
      await promote(self.optsWithGlobals(), terminal).catch((error: unknown) => {
        throw error instanceof LockstepError ? createLocalError(error.message) : error;
      });
    });
}

async function promote(options: PromoteOptions, terminal: Terminal): Promise<void> {
  const isJson = resolveOutputFormat(options, terminal) === 'json';
  const isConfirmed = options.dryRun !== true && options.yesPrimaryIsStopped === true;
  const { api, config } = await connectToLocalNode(options, terminal);
  const { withProofFile } = await import('@lockstep/server/features/cluster/seals/break-glass');
  const send = (isDryRun: boolean): Promise<JsonObject> =>
    withProofFile(config.dataDirectory, async (key) => {
      const fields = { key, by: describeOperator(), dry_run: isDryRun };
      return (await api.call('write', 'sys/regions/promote', fields)).data ?? {};
    });
  const data = await retryDuringRestart(() => send(!isConfirmed), terminal);
  if (!isJson) terminal.print(formatPlan(data));
  const mustWait = isConfirmed && data['state'] === 'promoting';
  if (mustWait) await waitUntilPrimary(api, terminal, () => send(true));
  if (isJson) terminal.print(formatJson(mustWait ? { ...data, state: 'primary' } : data));
  else if (mustWait) terminal.print(`Region ${formatValue(data['region'])} is the primary.\n${nextSteps}`);
  if (data['state'] === 'refused') throw createLocalError(`it would be refused: ${formatValue(data['refusal'])}`);
  if (data['state'] === 'ready' && options.dryRun !== true)
    throw createLocalError(
      'nothing was changed: it needs --yes-primary-is-stopped',
      'An old primary that still runs keeps serving clients, expiring leases and rotating passwords.',
    );
}

/** A promotion that was started on another machine restarts this node. */
async function retryDuringRestart(send: () => Promise<JsonObject>, terminal: Terminal): Promise<JsonObject> {
  try {
    return await send();
  } catch (error) {
    if (!(error instanceof CliConnectionError)) throw error;
  }
  terminal.printError("Waiting for this machine's node. Start it if it is stopped.\n");
  for (const deadline = performance.now() + restartTimeoutMs; performance.now() < deadline; await sleep(1_000)) {
    const data = await send().catch(ignoreRequestFailure);
    if (data !== undefined) return data;
  }
  return await send();
}

function formatPlan(data: JsonObject): string {
  const { region, state, survivor, last_index: lastIndex, last_entry_time: time, last_contact: contact } = data;
  if (state === 'primary') return `Region ${formatValue(region)} is already the primary. Nothing was changed.\n`;
  const rows = getObjectArrayField(data, 'members').map((member) => [
    ...['name', 'last_term', 'last_index', 'last_contact'].map((name) => formatValue(member[name] ?? '')),
    formatValue(member['error'] ?? (member['name'] === survivor ? 'survivor' : '')),
  ]);
  const table = formatFittedTable(['Member', 'Last term', 'Last index', 'Last contact', 'Note'], rows);
  if (lastIndex === undefined) return state === 'promoting' ? `${table}\nA promotion is already in progress.\n` : table;
  return `${table}
The region's log ends at entry ${formatValue(lastIndex)}. Its last applied entry is from ${formatValue(time)}.
The last contact with a leader was ${contact === null ? 'before these nodes started' : `at ${formatValue(contact)}`}.
A promotion loses every write that the old primary accepted after that entry. The standby cannot count them.
`;
}

async function waitUntilPrimary(api: ApiClient, terminal: Terminal, survey: () => Promise<JsonObject>): Promise<void> {
  const deadline = performance.now() + promotionTimeoutMs;
  let surveyAtMs = performance.now() + surveyIntervalMs;
  for (let reported = ''; performance.now() < deadline; await sleep(pollIntervalMs)) {
    const health = await readHealth(api);
    if (health?.['ha_connection_healthy'] === true && health['replication_dr_mode'] === 'primary') return;
    const step = describeStep(health);
    if (step !== reported) terminal.printError(`${step}\n`);
    reported = step;
    if (performance.now() < surveyAtMs) continue;
    surveyAtMs = performance.now() + surveyIntervalMs;
    if ((await survey().catch(ignoreRequestFailure))?.['state'] === 'ready')
      throw new CliError(
        remoteErrorExitCode,
        'the promotion was abandoned, and nothing was changed',
        "Run the command again. If the survivor's log has promotion-refused, first do what it says, or stop that node.",
      );
  }
  throw new CliError(
    remoteErrorExitCode,
    'timed out waiting for the promotion, which may still finish',
    "Check the survivor's log. It is safe to run the command again.",
  );
}

async function readHealth(api: ApiClient): Promise<JsonObject | undefined> {
  const codes = ['standby', 'haunhealthy', 'uninit', 'sealed', 'removed'].map((name) => [`${name}code`, 200]);
  return (await api.call('read', 'sys/health', Object.fromEntries(codes)).catch(ignoreRequestFailure))?.body;
}

/** Requests fail while the node restarts or is sealed. */
function ignoreRequestFailure(error: unknown): undefined {
  if (!(error instanceof CliError)) throw error;
}

function describeStep(health: JsonObject | undefined): string {
  if (health === undefined) return 'This node is restarting.';
  if (health['initialized'] !== true) return 'This node is copying the state from the survivor.';
  if (health['sealed'] === true) return 'This node is sealed. Without auto-unseal, run lockstep unseal.';
  return health['replication_dr_mode'] === 'primary'
    ? 'Waiting for a leader.'
    : 'Waiting for the survivor to restart. Without auto-unseal, unseal it.';
}

const nextSteps = `The other nodes of the region join again by themselves. Until then there is a single copy: check lockstep region status.
Older leases do not expire and passwords are not rotated. Review lockstep lease resume --dry-run, then run lockstep lease resume.
Keep the old primary's disks for lockstep region failback.
`;
