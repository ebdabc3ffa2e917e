import type { Capability, Operation } from './engine.ts';

/** Reports whether the operation is `read`, `list` or `scan`. */
export function isReadOperation(operation: Operation): boolean {
  return operation === 'read' || isListOperation(operation);
}

/** Reports whether the operation lists the names under a path. */
export function isListOperation(operation: Operation | Capability): boolean {
  return operation === 'list' || operation === 'scan';
}
