import type { Capability, Operation } from './engine.ts';

/** Reports whether the operation is `read`, `list` or `scan`. */
export function isReading(operation: Operation): boolean {
  return operation === 'read' || isListing(operation);
}

/** Reports whether the operation lists the names under a path. */
export function isListing(operation: Operation | Capability): boolean {
  return operation === 'list' || operation === 'scan';
}
