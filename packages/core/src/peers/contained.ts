/**
 * Wraps an event listener so that exceptions and rejections go to `onError` instead of crashing the process. `onError`
 * should close the affected resource. Use it for every callback that an unauthenticated client can trigger.
 */
export function contained<Given extends readonly unknown[]>(
  listen: (...given: Given) => void | Promise<void>,
  onFault: (fault: unknown, ...given: Given) => void,
): (...given: Given) => void {
  return (...given) => {
    try {
      listen(...given)?.catch((fault: unknown) => onFault(fault, ...given));
    } catch (fault) {
      onFault(fault, ...given);
    }
  };
}
