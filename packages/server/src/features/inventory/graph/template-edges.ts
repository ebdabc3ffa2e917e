// Whoever sets an attribute that a policy template uses chooses the path of that rule.
import { getStringArrayField } from '@lockstep/contract/json';
import { scanKeys } from '@lockstep/contract/scan-keys';
import type { TemplateRule } from '@lockstep/policy/compile';
import { policyPrefix } from '@lockstep/policy/keys';
import { readPolicy } from '@lockstep/policy/read-policy';
import {
  type AccessEdge,
  type AccessNode,
  buildRequestEdge,
  type EdgeContext,
  type EdgeSupplier,
} from '../../../request/access-edges.ts';
import type { Scope } from '../../../request/scope.ts';
import { getScanState } from '../credentials.ts';
import { readRoleIndex } from '../grants.ts';
import { iterateTrustEdges, readMounts } from './trust-edges.ts';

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
  [/^groups\./, 'member_entity_ids', ['group', 'group/id/+', 'group/name/+']],
  [/^groups\./, 'member_group_ids', ['group', 'group/id/+', 'group/name/+']],
  [/^groups\..*\.metadata\./, 'metadata', ['group', 'group/id/+', 'group/name/+']],
];

/** These rules of the default policy select only the caller's own entity. */
const ownEntityRules = ['identity/entity/name/{{identity.entity.name}}', 'identity/entity/id/{{identity.entity.id}}'];

/** A login copies these keys from its role or its alias's name. Its credential supplies the others. */
const chosenMetadata = /^entity\.aliases\.([^.]+)\.metadata\.(?!(?:role_name|spiffe_id|trust_domain)$)/;

const request = {
  kind: 'can-redefine',
  action: 'set a value of a policy template',
  condition: 'it can log in with that value, and a templated rule then grants the access',
} as const;

export const templateEdges: EdgeSupplier = {
  kinds: [request.kind],
  async *listTo(context, to) {
    if (to.kind !== 'namespace') return;
    const accessors = new Set<string>();
    const writes = new Map<string, Set<string>>();
    const add = (path: string, field: string): unknown => writes.set(path, new Set(writes.get(path)).add(field));
    for await (const attribute of iterateAttributes(context, to.scope)) {
      for (const [pattern, field, paths] of identityWrites)
        if (pattern.test(attribute)) for (const path of paths) add(`identity/${path}`, field);
      accessors.add(chosenMetadata.exec(attribute)?.[1] ?? '');
    }
    // Such a token has its creator's policies, and the attributes of another entity.
    for (const { name, data } of accessors.size === 0 ? [] : (await context.readOnce(readRoleIndex, to.scope)).all)
      if (getStringArrayField(data, 'allowed_entity_aliases').length > 0)
        add(`auth/token/create/${name}`, 'entity_alias');
    for (const accessor of accessors) yield* iterateMetadataEdges(context, accessor, to);
    for (const [path, fields] of writes) yield buildRequestEdge({ ...request, path, fields: [...fields] }, to);
  },
};

/** Yields the requests that decide the metadata which the logins of an auth mount give their aliases. */
async function* iterateMetadataEdges(
  context: EdgeContext,
  accessor: string,
  to: AccessNode,
): AsyncGenerator<AccessEdge> {
  const mount = (await context.readOnce(readMounts, to.scope)).get(accessor);
  if (mount === undefined) return;
  const { trustSettings = [], metadataSettings = [] } = mount.engine.inventory?.edges ?? {};
  for (const setting of [...trustSettings, ...metadataSettings])
    yield buildRequestEdge({ ...setting, ...request }, to, mount.view.path);
  for await (const edge of iterateTrustEdges(context, mount, '', to))
    for (const { from, request: issuance } of edge.alternatives ?? [edge])
      yield buildRequestEdge({ ...issuance, ...request, path: from.name }, to, '', from.scope);
}

/** Lists the placeholders of a rule in order, without `identity.`. */
export function listAttributes({ text }: TemplateRule): readonly string[] {
  return [...text.matchAll(/\{\{\s*identity\.(.*?)\}\}/gs)].map(([, name = '']) => name.trim());
}

/** Yields each placeholder in the policies of a namespace, without `identity.`. */
async function* iterateAttributes({ runtime, pace }: EdgeContext, scope: Scope): AsyncGenerator<string> {
  const state = getScanState(runtime, scope.mounts.policy);
  for await (const key of scanKeys(state, policyPrefix)) {
    await pace();
    for (const rule of readPolicy(state, key.slice(policyPrefix.length))?.templates ?? []) {
      await pace();
      if (!ownEntityRules.includes(rule.text)) yield* listAttributes(rule);
    }
  }
}
