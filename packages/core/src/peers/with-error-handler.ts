/**
 * Wraps an event listener so that exceptions and rejections go to `onError` instead of crashing the process. `onError`
 * should close the affected resource. Use it for every callback that an unauthenticated client can trigger.
 */
export function withErrorHandler<Args extends readonly unknown[]>(
  listener: (...args: Args) => void | Promise<void>,
  onError: (error: unknown, ...args: Args) => void,
): (...args: Args) => void {
  return (...args) => {
    try {
      listener(...args)?.catch((error: unknown) => onError(error, ...args));
    } catch (error) {
      onError(error, ...args);
    }
  };
}
