/** The type of an API request. HTTP POST and PUT both map to `write`. `scan` is a recursive `list`. */
export type Operation = 'read' | 'write' | 'patch' | 'delete' | 'list' | 'scan';

/** A permission that an ACL policy can grant on a path. */
export type Capability = 'create' | 'read' | 'update' | 'patch' | 'delete' | 'list' | 'scan' | 'subscribe' | 'sudo';

/** Reports whether the operation is `read`, `list` or `scan`. */
export function isReadOperation(operation: Operation): boolean {
  return operation === 'read' || isListOperation(operation);
}

/** Reports whether the operation lists the names under a path. */
export function isListOperation(operation: Operation | Capability): boolean {
  return operation === 'list' || operation === 'scan';
}
