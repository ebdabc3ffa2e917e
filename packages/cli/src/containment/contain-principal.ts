import { setTimeout } from 'node:timers/promises';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import type { ContainmentStatus, ContainRequest } from '@lockstep/contract/containment-reports';
import { tableRowsDefault } from '../access/read-report.ts';
import { resolveLimit } from '../access/report-command.ts';
import { formatCount, formatLines } from '../access/report-text.ts';
import type { CommandSession } from '../command.ts';
import { requireConfirmation } from '../confirm.ts';
import { CliError, remoteErrorExitCode } from '../failure.ts';
import { formatJson } from '../output.ts';
import { formatCredentialCounts, formatPreview, formatStatus } from './format-status.ts';
import { readPreview, readStatus, sendAction } from './requests.ts';

export interface ContainOptions extends Pick<ContainRequest, 'since' | 'reason' | 'force'> {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly rotate?: boolean;
  readonly wait: boolean;
}

const pollMsInitial = 50;
const pollMsMax = 1_000;

/**
 * Blocks a principal, waits for the revocations, and prints what remains.
 *
 * @throws {CliError} Also after the block, if a standby region, a revocation or a rotation is outstanding.
 */
export async function containPrincipal(
  session: CommandSession,
  principal: string,
  options: ContainOptions,
): Promise<void> {
  const { api, terminal, format } = session;
  const { dryRun, yes, rotate = false, wait, ...fields } = options;
  const request = { ...fields, principal };
  if (dryRun === true) {
    const preview = await readPreview(api, request);
    return terminal.print(format === 'json' ? formatJson(preview) : formatPreview(preview, tableRowsDefault));
  }
  if (yes !== true) await confirmHandovers(session, request);
  const { data, isReplicated } = await sendAction(api, 'contain', request);
  const { id, name } = data.containment;
  terminal.printError(
    formatLines([`Blocked ${name} (containment ${id}). The revocations continue if you stop this command.`]),
  );
  const problems = isReplicated ? [] : ['a promotion of the standby region would undo the block; repeat this command'];
  problems.push(...(await followContainment(session, id, { wait, rotate })));
  if (problems.length === 0) return;
  const message = formatLines([`${name} is blocked, but:`, ...problems.map((problem) => `* ${problem}`)]);
  throw new CliError(remoteErrorExitCode, message.trimEnd(), `See lockstep contain status ${id}.`);
}

async function confirmHandovers({ api, terminal }: CommandSession, request: ContainRequest): Promise<void> {
  const preview = await readPreview(api, request).catch((error: unknown) => {
    if (!(error instanceof CliError) || !isTransient(error)) throw error;
    throw new CliError(error.exitCode, error.message, 'Nothing is blocked. To block without a preview, pass --yes.');
  });
  const [services, count] = [preview.suspended_services, preview.handed_over_count];
  const actions = [
    ...(services.length === 0 ? [] : [`suspend ${formatCount(services.length, 'service')}`]),
    ...(count === 0 ? [] : [`revoke ${formatCount(count, 'credential')} that others may be using`]),
  ];
  // The server refuses to block the caller, so a question would be pointless.
  if (actions.length === 0 || (preview.blocks_caller && request.force !== true)) return;
  terminal.printError(`${formatPreview(preview, tableRowsDefault)}\n`);
  await requireConfirmation(terminal, actions.join(', and '));
}

/** Does the steps after the block, and returns what has failed. */
async function followContainment(
  session: CommandSession,
  id: string,
  { wait, rotate }: ContainOptions,
): Promise<readonly string[]> {
  const { api, terminal, format } = session;
  const problems: string[] = [];
  try {
    if (wait && !(await waitForRevocations(session, id)))
      problems.push(
        'the revocations have not finished; the cluster keeps trying, and lockstep lease stuck shows failures',
      );
    if (rotate === true) problems.push(...(await rotateAccounts(session, id)));
    const status = await readStatus(api, id, resolveLimit(session));
    terminal.print(format === 'json' ? formatJson(status) : formatStatus(status, tableRowsDefault));
    return problems;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return [...problems, `a later request failed: ${error.message}`];
  }
}

/** Prints the progress, and outlasts a change of leader. Returns false if there is no progress within the client's timeout. */
async function waitForRevocations({ api, terminal, settings }: CommandSession, id: string): Promise<boolean> {
  let [printed, progressMs] = ['', performance.now()];
  for (let polls = 0; performance.now() - progressMs < settings.timeoutMs; polls++) {
    await setTimeout(computeBackoffMs(polls, pollMsInitial, pollMsMax));
    const status = await readStatus(api, id, 1).catch((error: unknown) => {
      if (error instanceof CliError && isTransient(error)) return undefined;
      throw error;
    });
    if (status === undefined) continue;
    if (status.containment.state !== 'ending') return true;
    if (formatProgress(status) === printed) continue;
    [printed, progressMs] = [formatProgress(status), performance.now()];
    terminal.printError(printed);
  }
  return false;
}

function formatProgress({ ending }: ContainmentStatus): string {
  return ending.total === 0 ? 'scanning for credentials\n' : `revoking ${formatCredentialCounts(ending.counts)}\n`;
}

function isTransient({ status }: CliError): boolean {
  return status === undefined || status === 429 || status >= 500;
}

/** Rotates the listed static accounts, and returns the failures. */
async function rotateAccounts({ api, terminal }: CommandSession, id: string): Promise<readonly string[]> {
  for (;;) {
    const { rotated, failed, remaining } = (await sendAction(api, 'rotate', { principal: id })).data;
    terminal.printError(formatLines(rotated.map((path) => `rotated ${path}`)));
    if (remaining > 0 && rotated.length > 0) continue;
    return [
      ...failed.map(({ path, error }) => `${path} was not rotated: ${error}`),
      ...(remaining === 0 ? [] : [`the rotation of ${formatCount(remaining, 'account')} was not tried`]),
    ];
  }
}
