import type { Call, Decision, Expectation } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { buildInitialQuota } from '@lockstep/engine-system/namespaces/default-quota';
import { childNameCountKey, namespaceCountKey } from '@lockstep/engine-system/namespaces/keys';
import { clusterMounts } from '@lockstep/storage/mounts';
import { findChildIgnoringCase } from '@lockstep/engine-system/namespaces/read-namespaces';
import { generateAlphanumeric } from '@lockstep/contract/generate-alphanumeric';
import { generateUuid } from '@lockstep/contract/uuid';
import { namespacePathLengthMax, namespacesPerListMax } from '@lockstep/engine-system/namespaces/limits';
import { readCounter } from '@lockstep/contract/counter';
import { readForwardedMounts } from '@lockstep/engine-system/forwarding/records';
import { readMountTable } from '@lockstep/engine-system/mount-table';
import { rootNamespace } from '@lockstep/contract/ids';
import { type Namespace, type NamespaceFact, namespaceCodec } from '@lockstep/engine-system/namespaces/facts.generated';
import type { StateReader } from '../../../request/runtime-interfaces.ts';
import { formatNamespace } from './format-namespace.ts';
import { getCallScope } from '../../../request/scope.ts';

/** Maximum number of namespaces in a cluster. An idle namespace costs a few hundred bytes of disk. */
const namespacesMax = 100_000;
/** Maximum number of levels below the root namespace. A request reads one record for each level. */
const namespaceDepthMax = 8;
/** Length of a namespace id in alphanumeric characters (71 bits), so that an id is never generated twice. */
const namespaceIdLength = 12;

/** Creates a child of the call's namespace. It needs no other state: its built-in mounts start empty. */
export function createNamespace(
  runtime: StateReader,
  call: Call,
  name: string,
  customMetadata: Namespace['customMetadata'],
): Decision<NamespaceFact> {
  const parent = call.namespace;
  const ancestorIds = [...parent.ancestors, parent.id];
  const record: Namespace = {
    ...namespaceCodec.initial,
    id: generateAlphanumeric(call.random, namespaceIdLength),
    uuid: generateUuid(call.random),
    name,
    path: `${parent.path}${name}/`,
    ancestorIds,
    customMetadata,
    createdMs: call.now,
    quota: buildInitialQuota(call.state, ancestorIds),
  };
  if (record.ancestorIds.length > namespaceDepthMax)
    throw new LockstepError('invalid-input', `namespaces can be nested at most ${namespaceDepthMax} levels deep`);
  if (record.path.length > namespacePathLengthMax)
    throw new LockstepError(
      'invalid-input',
      `a namespace's full path must be at most ${namespacePathLengthMax} characters long`,
    );
  requireUnusedName(runtime, call, name);
  return {
    facts: [{ type: 'namespaceCreated', ...record }],
    expects: [
      requireBelow(
        call,
        childNameCountKey(parent.id),
        namespacesPerListMax,
        `a namespace can have at most ${namespacesPerListMax} children`,
      ),
      requireBelow(call, namespaceCountKey, namespacesMax, `a cluster can have at most ${namespacesMax} namespaces`),
    ],
    reply: { data: formatNamespace(record) },
  };
}

/** Names are compared case-insensitively, like mount paths and `deny` rules. */
function requireUnusedName(runtime: StateReader, call: Call, name: string): void {
  const scope = getCallScope(call);
  const sibling = findChildIgnoringCase(call.state, scope.id, name);
  if (sibling !== undefined)
    throw new LockstepError(
      'invalid-input',
      `new namespace differs only in case from existing namespace: ${sibling.name}/`,
    );
  const forwarded = scope.id === rootNamespace ? readForwardedMounts(runtime.state(clusterMounts.forwarding)) : [];
  const mount = [...readMountTable(runtime.state(scope.mounts.system)).all, ...forwarded].find(({ path }) =>
    path.toLowerCase().startsWith(`${name.toLowerCase()}/`),
  );
  if (mount !== undefined)
    throw new LockstepError('invalid-input', `new namespace conflicts with existing mount: ${mount.path}`);
}

function requireBelow(call: Call, key: string, limit: number, message: string): Expectation {
  if (readCounter(call.state.get(key)) >= limit) throw new LockstepError('failed-precondition', message);
  return { kind: 'below', key, limit };
}
