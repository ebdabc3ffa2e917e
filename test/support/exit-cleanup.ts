/**
 * Runs the synchronous `cleanup` when this process exits, including on a signal or an uncaught error. Without it, a
 * paused node would stay paused forever.
 *
 * @returns A function that unregisters the cleanup.
 */
export function registerExitCleanup(cleanup: () => void): () => void {
  const end = (signal: NodeJS.Signals): never => process.exit(signal === 'SIGINT' ? 130 : 143);
  process.on('exit', cleanup);
  process.on('SIGINT', end);
  process.on('SIGTERM', end);
  return () => {
    process.off('exit', cleanup);
    process.off('SIGINT', end);
    process.off('SIGTERM', end);
  };
}
