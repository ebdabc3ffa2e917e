import type { JSX } from 'preact';
import { findOwnerKind } from '../../api/aliases.ts';
import type { JsonObject } from '../../api/fields.ts';
import type { Requester } from '../../api/request.ts';
import { useSession } from '../../api/session.ts';
import { useQuery } from '../../api/use-query.ts';
import { formatNames } from '../../components/count.ts';
import {
  formatLoginNames,
  getResourcePath,
  listResources,
  readResource,
  type ResourceRef,
} from '../../forms/resources.ts';
import { isPrincipalType, listResourceTypes, readMountDocument } from '../../forms/schema.ts';
import { Holders } from '../../reports/holders.tsx';
import { LeaseHolders } from '../../reports/lease-holders.tsx';
import { AliasHolder } from './alias-holder.tsx';

/** Each one costs a request. */
const searchedResourcesMax = 200;
/** The paths at which a role of an engine, or a token role, can issue a lease. */
const issuingPaths = ['creds', 'sts', 'issue', 'sign', 'create'];

interface ResourceHoldersProps {
  readonly resource: ResourceRef;
  readonly stored: JsonObject;
}

/** Sentences that name who has or uses a resource, for the question before its deletion. */
export function ResourceHolders({ resource, stored }: ResourceHoldersProps): JSX.Element | null {
  const path = getResourcePath(resource);
  const ownerKind = findOwnerKind(path);
  if (ownerKind !== undefined) return <AliasHolder kind={ownerKind} alias={stored} />;
  if (path.startsWith('identity/entity/')) {
    const logins = formatLoginNames({ info: stored });
    return logins === '' ? null : (
      <>
        {' '}
        It belongs to <bdi>{logins}</bdi>.
      </>
    );
  }
  // A user is her own holder.
  if (resource.type.path === 'users') return null;
  if (isPrincipalType(resource.type))
    return (
      <>
        {' '}
        <Holders path={path} />
      </>
    );
  return resource.type.isCollection ? <Users resource={resource} /> : null;
}

function Users({ resource }: { readonly resource: ResourceRef }): JSX.Element {
  const { request } = useSession();
  const [query] = useQuery(getResourcePath(resource), (signal) => findReferrers(request, resource, signal));
  if (query.kind === 'loading') return <> Looking up what uses it …</>;
  if (query.kind === 'failed') return <> What uses it is unknown: {query.error.message}</>;
  const { referrers, isPartial } = query.value;
  const names = referrers.map(({ type, name }) => `the ${type.noun} ${name}`);
  const prefixes = [resource, ...referrers].flatMap(({ type, name }) =>
    type.path === 'roles' ? issuingPaths.map((path) => `${type.mount}/${path}/${name}/`) : [],
  );
  return (
    <>
      {names.length === 0 ? null : (
        <>
          {' '}
          It is used by <bdi>{formatNames(names)}</bdi>.
        </>
      )}
      {isPartial ? ' Not everything that may use it was searched.' : null}
      <LeaseHolders prefixes={prefixes} />
    </>
  );
}

/** Finds the resources of the same mount that select `target` in a field, such as the roles of a connection. */
async function findReferrers(
  request: Requester,
  target: ResourceRef,
  signal: AbortSignal,
): Promise<{ readonly referrers: readonly ResourceRef[]; readonly isPartial: boolean }> {
  const { mount, path } = target.type;
  const referrers: ResourceRef[] = [];
  let isPartial = false;
  for (const type of listResourceTypes(await readMountDocument(request, mount, signal))) {
    const fields = type.createForm.fields.filter(({ choicesPath }) => choicesPath === `${mount}/${path}`);
    if (fields.length === 0 || !type.isCollection) continue;
    const entries = await listResources(request, type, signal);
    isPartial ||= entries.length > searchedResourcesMax;
    const found = entries.slice(0, searchedResourcesMax).map(async ({ key: name }) => {
      const stored = await readResource(request, { type, name });
      return fields.some((field) => [stored?.[field.name]].flat().includes(target.name)) ? [{ type, name }] : [];
    });
    referrers.push(...(await Promise.all(found)).flat());
  }
  return { referrers, isPartial };
}
