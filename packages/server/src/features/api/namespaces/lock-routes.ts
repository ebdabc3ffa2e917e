import { createHash, timingSafeEqual } from 'node:crypto';
import { NamespaceId, rootNamespace } from '@lockstep/contract/ids';
import { type Call, type Capability, type Decision, type Route, createRouteFactory } from '@lockstep/contract/engine';
import { LockstepError, fieldError } from '@lockstep/contract/errors';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { readNamespace } from '@lockstep/engine-system/namespaces/read-namespaces';
import { textField } from '@lockstep/contract/fields';
import type { Namespace, NamespaceFact, NamespaceLock } from '@lockstep/engine-system/namespaces/facts.generated';
import type { StateReader, TokenVerifier } from '../../../request/runtime-interfaces.ts';
import { type Scope, getCallScope, isWithin, readScope, requireAvailableScope } from '../../../request/scope.ts';
import { descendByPath } from '../../../request/routing/resolve-scope.ts';
import { resolveCallerPermissions } from './visible-namespaces.ts';

const route = createRouteFactory<NamespaceFact>();
const path = textField({ description: "Path of a descendant; defaults to the request's namespace", default: '' });

/** Returns the routes that lock and unlock a namespace. A locked namespace and its descendants refuse all requests. */
export function lockRoutes(runtime: TokenVerifier): readonly Route<NamespaceFact>[] {
  return [
    route.reviewed({
      operation: 'write',
      path: 'namespaces/api-lock/lock/:path*',
      summary: 'Lock a namespace and its descendants; their leases still expire',
      allowedWhenDiskFull: true,
      isPriority: true,
      fields: { path },
      handle: (call, fields) => lock(runtime, call, fields.path),
    }),
    route.reviewed({
      operation: 'write',
      path: 'namespaces/api-lock/unlock/:path*',
      summary: 'Unlock a namespace',
      lockExemption: 'unlock',
      allowedWhenDiskFull: true,
      isPriority: true,
      fields: {
        path,
        unlock_key: textField({
          description: 'Key that the lock returned; without it, the caller needs sudo',
          default: '',
        }),
      },
      handle: (call, fields) => unlock(runtime, call, fields.path, fields.unlock_key),
    }),
  ];
}

function lock(runtime: TokenVerifier, call: Call, targetPath: string): Decision<NamespaceFact> {
  const record = requireTarget(runtime, call, targetPath);
  const grantor = findHighestGrantor(runtime, call, `api-lock/lock/${targetPath}`, 'update');
  const lockedBy = grantor?.id ?? call.namespace.id;
  // A lock from above replaces a tenant's own lock, whose key the tenant holds.
  if (record.lock !== undefined && !readScope(runtime, NamespaceId(record.lock.lockedBy)).ancestors.includes(lockedBy))
    throw new LockstepError('failed-precondition', `cannot lock namespace "${record.path}": is already locked`);
  const locked = record.ancestorIds.map((id) => readNamespace(call.state, id)).find((one) => one?.lock !== undefined);
  if (locked !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `cannot lock namespace "${record.path}": ancestor namespace "${locked.path}" is already locked`,
    );
  const key = generateAlphanumeric(call.random);
  return {
    facts: [{ type: 'namespaceLockSet', id: record.id, lock: { keyHash: hashKey(key), lockedBy } }],
    reply: { data: { unlock_key: key } },
    isSecret: true,
  };
}

function unlock(runtime: TokenVerifier, call: Call, targetPath: string, key: string): Decision<NamespaceFact> {
  // A locked namespace serves only its own unlock.
  if (targetPath !== '') requireAvailableScope(runtime, call.namespace);
  const record = requireTarget(runtime, call, targetPath);
  if (record.lock === undefined)
    throw new LockstepError('failed-precondition', `namespace "${record.path}" is not locked`);
  const above = record.ancestorIds.map((id) => readNamespace(call.state, id)).find((one) => one?.lock !== undefined);
  if (above !== undefined)
    throw new LockstepError(
      'failed-precondition',
      `cannot unlock "${record.path}" with namespace "${above.path}" being locked; unlock that first`,
    );
  if (key === '') requireSudoOverLock(runtime, call, targetPath, record.lock);
  else if (!timingSafeEqual(hashKey(key), record.lock.keyHash))
    throw new LockstepError('invalid-input', 'incorrect unlock key', { field: 'unlock_key' });
  return {
    facts: [{ type: 'namespaceLockSet', id: record.id, lock: undefined }],
    reply: key === '' ? { warnings: ['Namespace unlocked using sudo capabilities'] } : {},
  };
}

/** Stops a tenant from removing a lock that was placed from above with a policy that the tenant wrote itself. */
function requireSudoOverLock(runtime: TokenVerifier, call: Call, targetPath: string, placed: NamespaceLock): void {
  if (call.caller?.hasSudo !== true) throw fieldError('unlock_key', 'is required without the sudo capability');
  if (!outranksLock(runtime, findHighestGrantor(runtime, call, `api-lock/unlock/${targetPath}`, 'sudo'), placed))
    throw fieldError('unlock_key', 'is required, because an administrator of an ancestor namespace placed the lock');
}

/**
 * Stops a tenant from removing a lock from above by deleting the locked child.
 *
 * @throws {LockstepError} `failed-precondition` unless the namespace that placed the lock, or an ancestor of it, gives
 * the caller `delete` on the child's path.
 */
export function requireDeletionOverLock(runtime: TokenVerifier, call: Call, child: Namespace): void {
  if (
    child.lock === undefined ||
    outranksLock(runtime, findHighestGrantor(runtime, call, child.name, 'delete'), child.lock)
  )
    return;
  throw new LockstepError(
    'failed-precondition',
    `cannot delete namespace "${child.path}": it was locked by an administrator of an ancestor namespace; unlock it first`,
  );
}

function outranksLock(runtime: StateReader, grantor: Scope | undefined, { lockedBy }: NamespaceLock): boolean {
  return grantor !== undefined && isWithin(readScope(runtime, NamespaceId(lockedBy)), grantor.id);
}

/** Returns the highest namespace whose own policies give the caller a capability on a path below `sys/namespaces/`. */
function findHighestGrantor(
  runtime: TokenVerifier,
  call: Call,
  below: string,
  capability: Capability,
): Scope | undefined {
  const fullPath = `${call.namespace.path}sys/namespaces/${below}`.replace(/\/$/, '');
  return resolveCallerPermissions(runtime, call, getCallScope(call))?.grants.find(({ scope, acl }) =>
    acl.capabilities(fullPath.slice(scope.path.length)).some((name) => name === capability || name === 'root'),
  )?.scope;
}

function requireTarget(runtime: StateReader, call: Call, targetPath: string): Namespace {
  const { scope, path: rest } = descendByPath(runtime, getCallScope(call), targetPath);
  if (rest === '' && scope.id === rootNamespace)
    throw new LockstepError('invalid-input', 'root namespace cannot be locked/unlocked');
  const record = rest === '' ? readNamespace(call.state, scope.id) : undefined;
  if (record === undefined || record.deletion !== undefined)
    throw new LockstepError('invalid-input', 'requested namespace does not exist');
  return record;
}

function hashKey(key: string): Buffer {
  return createHash('sha256').update(key).digest();
}
