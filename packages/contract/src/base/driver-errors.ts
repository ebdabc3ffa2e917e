import { AsyncLocalStorage } from 'node:async_hooks';
import { LockstepError } from '../errors.ts';

interface DriverScope {
  readonly fail: (error: Error) => void;
}

/** Tracks the current driver operation across callbacks, timers and sockets. */
const driverScope = new AsyncLocalStorage<DriverScope>();

/**
 * Runs an operation of a third-party driver and contains its uncaught exceptions.
 *
 * Drivers can throw from a socket event handler on a malformed response, which would crash the process. The process
 * passes such exceptions to {@link handleUncaughtDatabaseDriverError}, so that only this operation fails.
 *
 * @param name - Name of the external system, for the error message.
 * @throws {LockstepError} `unavailable` on an uncaught exception. Ordinary rejections pass through.
 * @example
 * const result = await withDatabaseDriverErrors('PostgreSQL', () => client.query('SELECT 1'));
 */
export function withDatabaseDriverErrors<T>(name: string, work: () => Promise<T>): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    const fail = (cause: Error): void =>
      reject(new LockstepError('unavailable', `${name} sent a response that its driver cannot parse`, { cause }));
    void driverScope.run({ fail }, () => work().then(resolve, reject));
  });
}

/**
 * Like {@link withDatabaseDriverErrors}, for a long-lived resource such as a connection.
 *
 * @param fail - Receives the resource's uncaught exceptions, and must close it.
 * @param begin - Creates the resource.
 */
export function withDatabaseDriverErrorHandler<T>(fail: (error: Error) => void, begin: () => T): T {
  return driverScope.run({ fail }, begin);
}

/**
 * Handles an uncaught exception from a third-party driver, such as a database client, by failing the operation that
 * caused it. Returns false if the exception has another source.
 */
export function handleUncaughtDatabaseDriverError(error: unknown): boolean {
  const work = driverScope.getStore();
  if (work === undefined) return false;
  work.fail(error instanceof Error ? error : new Error(String(error)));
  return true;
}
