import { hasTerminal, isInForeground } from './process-table.ts';

/** Omits the signals that report a fault of this process or an event of its children. launch.sh has the same list. */
const forwardedSignals: readonly NodeJS.Signals[] = [
  'SIGHUP',
  'SIGINT',
  'SIGQUIT',
  'SIGTERM',
  'SIGUSR1',
  'SIGUSR2',
  'SIGWINCH',
  'SIGABRT',
  'SIGALRM',
  'SIGVTALRM',
  'SIGPROF',
  'SIGIO',
  'SIGPWR',
  'SIGURG',
  'SIGXCPU',
];
const jobControlSignals: readonly NodeJS.Signals[] = ['SIGTSTP', 'SIGCONT', 'SIGTTIN', 'SIGTTOU'];

/** With a terminal, job control must stop this process too, or the shell would keep waiting for it. */
export function listForwardedSignals(): readonly NodeJS.Signals[] {
  return hasTerminal() ? forwardedSignals : [...forwardedSignals, ...jobControlSignals];
}

/** A terminal sends these signals to every process in the foreground, and so to the command as well. */
export function isFromTerminal(signal: NodeJS.Signals): boolean {
  return ['SIGINT', 'SIGQUIT', 'SIGWINCH'].includes(signal) && isInForeground();
}

/** Returns whether the command is not started, or not started again, after a signal. */
export function isStopSignal(signal: NodeJS.Signals, { hasStarted }: { readonly hasStarted: boolean }): boolean {
  return ['SIGINT', 'SIGQUIT', 'SIGTERM', ...(hasStarted ? [] : ['SIGHUP', 'SIGALRM', 'SIGABRT'])].includes(signal);
}
