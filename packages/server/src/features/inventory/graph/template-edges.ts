// Whoever sets an attribute that a policy template uses chooses the path of that rule.
import { scanKeys } from '@lockstep/contract/scan-keys';
import { policyPrefix } from '@lockstep/policy/keys';
import { readPolicy } from '@lockstep/policy/read-policy';
import { buildRequestEdge, type EdgeContext, type EdgeSupplier } from '../../../request/access-edges.ts';
import type { Scope } from '../../../request/scope.ts';
import { getScanState } from '../credentials.ts';
import { readMounts } from './trust-edges.ts';

/** The name of an alias has no entry, because its write already selects any entity. */
const identityWrites: readonly (readonly [attribute: RegExp, field: string, paths: readonly string[]])[] = [
  [/^entity\.name$/, 'name', ['entity', 'entity/id/+']],
  [/^entity\.metadata\./, 'metadata', ['entity', 'entity/id/+', 'entity/name/+']],
  [
    /^entity\.aliases\.[^.]+\.custom_metadata\./,
    'custom_metadata',
    ['entity-alias', 'entity-alias/id/+', 'alias', 'alias/id/+'],
  ],
  [/^groups\.(names\.|.*\.name$)/, 'name', ['group', 'group/id/+']],
  [/^groups\..*\.metadata\./, 'metadata', ['group', 'group/id/+', 'group/name/+']],
];

/** This rule of the default policy selects the same entity under any name. */
const ownEntityRule = 'identity/entity/name/{{identity.entity.name}}';

const request = {
  kind: 'can-redefine',
  action: 'set a value of a policy template',
  condition: 'it can log in with that value, and a templated rule then grants the access',
} as const;

export const templateEdges: EdgeSupplier = {
  kinds: [request.kind],
  async *listTo(context, to) {
    if (to.kind !== 'namespace') return;
    const mounts = await context.readOnce(readMounts, to.scope);
    const writes = new Map<string, Set<string>>();
    const add = (path: string, field: string): unknown => writes.set(path, new Set(writes.get(path)).add(field));
    for await (const attribute of iterateAttributes(context, to.scope)) {
      for (const [pattern, field, paths] of identityWrites)
        if (pattern.test(attribute)) for (const path of paths) add(`identity/${path}`, field);
      // A login copies the metadata of a secret ID to its alias, and sets `role_name` itself.
      const mount = mounts.get(/^entity\.aliases\.([^.]+)\.metadata\.(?!role_name$)/.exec(attribute)?.[1] ?? '');
      for (const { issues, path } of mount?.engine.routes ?? [])
        if (issues === 'secret-id') add(mount?.view.path + path.replaceAll(/:\w+/g, '+'), 'metadata');
    }
    for (const [path, fields] of writes) yield buildRequestEdge({ ...request, path, fields: [...fields] }, to);
  },
};

/** Yields each placeholder in the policies of a namespace, without `identity.`. */
async function* iterateAttributes({ runtime, pace }: EdgeContext, scope: Scope): AsyncGenerator<string> {
  const state = getScanState(runtime, scope.mounts.policy);
  for await (const key of scanKeys(state, policyPrefix)) {
    await pace();
    for (const { text } of readPolicy(state, key.slice(policyPrefix.length))?.templates ?? []) {
      await pace();
      if (text === ownEntityRule) continue;
      for (const [, name = ''] of text.matchAll(/\{\{\s*identity\.(.*?)\}\}/g)) yield name.trim();
    }
  }
}
