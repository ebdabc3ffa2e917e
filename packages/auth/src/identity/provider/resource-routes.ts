// The parts that the routes of providers, clients, scopes and assignments share.
import { type Call, createRouteFactory, type Decision, type Route } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { type FieldSpec, textField } from '@lockstep/contract/fields';
import type { JsonObject } from '@lockstep/contract/json';
import { withNameValidation } from '../../roles/role-name.ts';
import type { IdentityFact } from '../facts.generated.ts';
import { type ResourceKind, resourceIndexKey, resourceStorageKey } from './keys.ts';
import { resourceNameLengthMax, resourcesPerKindMax } from './limits.ts';
import { readIndex } from './records.ts';
import type { Exposure } from '@lockstep/contract/inventory';

const route = createRouteFactory<IdentityFact>();

/** Declares a resource's name. As in Vault, it is case-sensitive; that of a provider is part of its issuer URL. */
export function createNameField(kind: ResourceKind): FieldSpec<string> {
  return withNameValidation(
    textField({ description: `Name of the ${kind}`, required: true, max: resourceNameLengthMax }),
  );
}

/** Throws unless the resource exists or the namespace has room for it. */
export function requireStorable(call: Call, kind: ResourceKind, name: string): void {
  if (call.state.get(resourceStorageKey(kind, name)) !== undefined) return;
  if (readIndex(call.state, resourceIndexKey(kind)).length >= resourcesPerKindMax)
    throw new LockstepError(
      'failed-precondition',
      `a namespace may have at most ${resourcesPerKindMax} OIDC ${kind}s; delete one first`,
    );
}

/** Throws if other resources refer to the one that is being deleted. `subject` is its kind and quoted name. */
export function requireUnreferenced(subject: string, kind: string, users: readonly { readonly name: string }[]): void {
  if (users.length === 0) return;
  const names = users.map(({ name }) => name).join(', ');
  throw new LockstepError(
    'invalid-input',
    `unable to delete ${subject} because it is currently referenced by these ${kind}s: ${names}`,
  );
}

/** Removes duplicates and sorts, as Vault does. */
export function normalizeList(list: readonly string[]): readonly string[] {
  return [...new Set(list)].sort();
}

interface ResourceReader {
  readonly kind: ResourceKind;
  readonly exposes: Exposure | 'nothing';
  /** Returns the response's data, or undefined if the resource does not exist. */
  readonly format: (call: Call, name: string) => JsonObject | undefined;
  readonly requireDeletable?: (call: Call, name: string) => void;
}

/** Returns the routes that read and delete one resource. */
export function createReadAndDeleteRoutes({
  kind,
  exposes,
  format,
  requireDeletable,
}: ResourceReader): readonly Route<IdentityFact>[] {
  const common = { path: `oidc/${kind}/:name`, fields: { name: createNameField(kind) } };
  return [
    route({
      ...common,
      operation: 'read',
      exposes,
      summary: `Read an OIDC ${kind}`,
      handle: (call, { name }) => {
        const data = format(call, name);
        if (data === undefined) throw new LockstepError('not-found', '');
        return { reply: { data } };
      },
    }),
    route.reviewed({
      ...common,
      operation: 'delete',
      summary: `Delete an OIDC ${kind}`,
      handle: (call, { name }): Decision<IdentityFact> => {
        requireDeletable?.(call, name);
        if (call.state.get(resourceStorageKey(kind, name)) === undefined) return { reply: {} };
        return { facts: [{ type: 'oidcResourceDeleted', kind, name }], reply: {} };
      },
    }),
  ];
}
