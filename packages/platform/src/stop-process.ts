import { type ChildProcess, spawnSync } from 'node:child_process';
import { setTimeout as pause } from 'node:timers/promises';
import { systemProgramTimeoutMs } from './limits.ts';
import { getOperatingSystem, getWindowsProgram, type OperatingSystem } from './operating-system.ts';
import { listDescendants, type ProcessIdentity, selectRunning } from './process-table.ts';

/** Interval between checks of whether the processes of a stopped command have exited. */
const exitPollIntervalMs = 25;
/** Maximum searches for new descendants of a command. One of another user cannot be suspended, and may keep forking. */
const suspendRoundsMax = 10;

/**
 * Sends SIGTERM, and SIGKILL after `timeoutMs`, to a process and its descendants. A shell does not pass signals on, so
 * a server that it has started would otherwise keep its port. Windows has no SIGTERM, and ends the processes at once.
 *
 * @param earlier - Descendants from {@link listRunningDescendants}, which may have lost their parent since.
 */
export async function stopProcessTree(
  child: ChildProcess,
  timeoutMs: number,
  system = getOperatingSystem(),
  earlier: readonly ProcessIdentity[] = [],
): Promise<void> {
  if (system === 'windows') return terminateTree(child);
  const deadline = performance.now() + timeoutMs;
  const descendants = signalTree(child, 'SIGTERM', earlier, system);
  while ((isRunning(child) || selectRunning(descendants, system).length > 0) && performance.now() < deadline)
    await pause(exitPollIntervalMs);
  signalTree(child, 'SIGKILL', descendants, system);
}

/**
 * Lists a child's present descendants. The list is empty on Windows.
 *
 * @param earlier - An earlier result. Those that still run stay in the list, even if they have lost their parent.
 */
export function listRunningDescendants(
  child: ChildProcess,
  earlier: readonly ProcessIdentity[],
): readonly ProcessIdentity[] {
  const system = getOperatingSystem();
  const known = selectRunning(earlier, system);
  return [...known, ...listOtherDescendants(child, known, system)];
}

/**
 * Passes on a signal that this process has received. On Windows, every signal is an event of the console, which the
 * child has received too, and sending it would end the child without its cleanup.
 */
export function forwardSignal(child: ChildProcess, signal: NodeJS.Signals): void {
  if (isRunning(child) && getOperatingSystem() !== 'windows') child.kill(signal);
}

function isRunning(child: ChildProcess): child is ChildProcess & { readonly pid: number } {
  return child.pid !== undefined && child.exitCode === null && child.signalCode === null;
}

/** Signals a child, its descendants, and the `known` ones that may have lost their parent. Returns the descendants. */
function signalTree(
  child: ChildProcess,
  signal: NodeJS.Signals,
  known: readonly ProcessIdentity[],
  system: OperatingSystem,
): readonly ProcessIdentity[] {
  const processes = suspendTree(child, selectRunning(known, system), system);
  for (const next of [signal, 'SIGCONT'] as const) {
    if (isRunning(child)) child.kill(next);
    signalAll(processes, next);
  }
  return processes;
}

/**
 * Suspends a child and its descendants, and returns the descendants. A running process could start another after the
 * list was read, as `npm start` does in its first second, and that one would lose its parent and survive.
 */
function suspendTree(
  child: ChildProcess,
  known: readonly ProcessIdentity[],
  system: OperatingSystem,
): readonly ProcessIdentity[] {
  const found = [...known];
  if (isRunning(child)) child.kill('SIGSTOP');
  signalAll(known, 'SIGSTOP');
  for (let round = 0; round < suspendRoundsMax; round++) {
    const added = listOtherDescendants(child, found, system);
    if (added.length === 0) break;
    signalAll(added, 'SIGSTOP');
    found.push(...added);
  }
  return found;
}

/** Lists the descendants of a child and of the `known` processes, without the latter. */
function listOtherDescendants(
  child: ChildProcess,
  known: readonly ProcessIdentity[],
  system: OperatingSystem,
): readonly ProcessIdentity[] {
  const pids = known.map(({ pid }) => pid);
  return listDescendants(isRunning(child) ? [child.pid, ...pids] : pids, system);
}

function signalAll(processes: readonly ProcessIdentity[], signal: NodeJS.Signals): void {
  for (const { pid } of processes)
    try {
      process.kill(pid, signal);
    } catch {
      // The process has just exited, or belongs to another user.
    }
}

function terminateTree(child: ChildProcess): void {
  if (!isRunning(child)) return;
  const options = { stdio: 'ignore', timeout: systemProgramTimeoutMs, windowsHide: true } as const;
  const { status } = spawnSync(getWindowsProgram('taskkill'), ['/t', '/f', '/pid', String(child.pid)], options);
  if (status !== 0) child.kill();
}
