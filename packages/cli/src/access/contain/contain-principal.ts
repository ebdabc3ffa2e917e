import { setTimeout } from 'node:timers/promises';
import { computeBackoffMs } from '@lockstep/contract/backoff';
import { shell } from '@lockstep/contract/command-line';
import { keepCutoff } from '@lockstep/reports/containment-cutoff';
import type { ContainRequest } from '@lockstep/reports/containment-reports';
import {
  describeFailedRotation,
  describeMissingRotation,
  describeRotation,
  isRotatable,
} from '@lockstep/reports/exposed-rotation';
import { tableRowsDefault } from '../reports/read-report.ts';
import { resolveLimit } from '../reports/report-command.ts';
import { formatCount, formatLines } from '../reports/report-text.ts';
import type { CommandSession } from '../../program/command.ts';
import { requireConfirmation } from '../../program/confirm.ts';
import { CliConnectionError, CliError, remoteErrorExitCode } from '../../program/failure.ts';
import { formatJson } from '../../program/output.ts';
import { formatPreview, formatProgress, formatStatus } from './format-status.ts';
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
 * Blocks a principal, waits for the revocations, and prints the status.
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
  const startedMs = Date.now();
  if (yes !== true) await confirmHandovers(session, request);
  const confirmed = yes === true ? request : keepCutoff(request, Date.now() - startedMs);
  const { data, isReplicated } = await sendAction(api, 'contain', confirmed);
  const { id, name } = data.containment;
  terminal.printError(
    formatLines([`Blocked ${name} (containment ${id}). The revocations continue if you stop this command.`]),
  );
  const problems = isReplicated ? [] : ['a promotion of the standby region would undo the block; repeat this command'];
  problems.push(...(await followContainment(session, id, { wait, rotate })));
  if (problems.length === 0) return;
  const message = formatLines([`${name} is blocked, but:`, ...problems.map((problem) => `* ${problem}`)]);
  throw new CliError(remoteErrorExitCode, message.trimEnd(), `See ${shell`lockstep contain status ${id}`}.`);
}

async function confirmHandovers({ api, terminal }: CommandSession, request: ContainRequest): Promise<void> {
  const preview = await readPreview(api, request).catch((error: unknown) => {
    if (!(error instanceof CliError) || !isTransient(error)) throw error;
    throw new CliError(error.exitCode, error.message, 'Nothing is blocked. To block without a preview, pass --yes.');
  });
  const count = preview.handed_over_count;
  // The server refuses to block the caller, so a question would be pointless.
  if (count === 0 || (preview.blocks_caller && request.force !== true)) return;
  terminal.printError(`${formatPreview(preview, tableRowsDefault)}\n`);
  await requireConfirmation(terminal, `revoke ${formatCount(count, 'credential')} that others may be using`);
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
    if (wait) await waitForRevocations(session, id);
    if (rotate === true) problems.push(...(await rotateAccounts(session, id)));
    const status = await readStatus(api, id, resolveLimit(session));
    terminal.print(format === 'json' ? formatJson(status) : formatStatus(status, tableRowsDefault));
    if (wait && status.containment.state === 'ending')
      problems.push('the revocations have not finished; the cluster keeps trying');
    return problems;
  } catch (error) {
    if (!(error instanceof CliError)) throw error;
    return [...problems, `a later request failed: ${error.message}`];
  }
}

/**
 * Prints the progress, and outlasts a change of leader. Gives up if there is no progress within the client's timeout.
 */
async function waitForRevocations({ api, terminal, settings }: CommandSession, id: string): Promise<void> {
  let printed = '';
  let progress = '';
  let progressMs = performance.now();
  for (let polls = 0; performance.now() - progressMs < settings.timeoutMs; polls++) {
    await setTimeout(computeBackoffMs(polls, pollMsInitial, pollMsMax));
    const status = await readStatus(api, id, 1).catch((error: unknown) => {
      if (error instanceof CliError && isTransient(error)) return undefined;
      throw error;
    });
    if (status === undefined) continue;
    if (status.containment.state !== 'ending') return;
    if (formatProgress(status) !== progress) {
      progress = formatProgress(status);
      progressMs = performance.now();
    }
    // A short wait needs no explanation.
    const text = formatLines(performance.now() - progressMs > pollMsMax ? status.waiting : [progress]);
    if (text !== printed) terminal.printError(text);
    printed = text;
  }
}

function isTransient({ status }: CliError): boolean {
  return status === undefined || status === 429 || status >= 500;
}

/** Rotates the listed static accounts and certificate keys, and returns the failures. */
async function rotateAccounts({ api, terminal }: CommandSession, id: string): Promise<readonly string[]> {
  const { replace } = await readStatus(api, id, Number.POSITIVE_INFINITY);
  const failures: string[] = [];
  for (const item of replace.items.filter(isRotatable)) {
    const { kind, namespace, path, rotation } = item;
    if (rotation === null) {
      failures.push(`${namespace}${path} was not rotated: ${describeMissingRotation(kind)}`);
      continue;
    }
    const warnings: string[] = [];
    let doneCount = 0;
    try {
      for (; doneCount < rotation.count; doneCount++) {
        const response = await api.forLookup().call('write', namespace + rotation.path);
        warnings.push(...response.warnings);
      }
      terminal.printError(formatLines(describeRotation(item, warnings)));
    } catch (error) {
      if (!(error instanceof CliError)) throw error;
      const isUnknown = isOutcomeUnknown(error);
      failures.push(...describeFailedRotation(item, { message: error.message, isUnknown, doneCount, warnings }));
    }
  }
  return failures;
}

function isOutcomeUnknown(error: CliError): boolean {
  if (error.status === undefined) return !(error instanceof CliConnectionError);
  // A proxy's error has no code.
  return ['outcome-unknown', 'internal'].includes(error.code) || (error.status >= 500 && error.code === '');
}
